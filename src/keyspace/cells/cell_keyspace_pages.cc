// Cells in pages (repl/paged/paged_cell.h). Each change of a head puts its pages into the batch at once, so
// head and pages agree even if the rest of the command fails.
#include <algorithm>
#include <unordered_set>
#include <utility>

#include "base/check.h"
#include "base/io/log.h"
#include "bus/bus_message.h"
#include "keyspace/cells/cell_keyspace.h"
#include "keyspace/cells/cell_store.h"
#include "keyspace/stored_pages.h"
#include "repl/cell/paged_string.h"
#include "repl/paged/delta_replay.h"
#include "repl/paged/paged_join.h"
#include "repl/versions/cell_codec.h"
#include "types/stream/stream_value.h"

namespace torc {
namespace {

using DeltaRun = Few<CellDelta, kLongestDeltaRun>;

/// Appends the following deltas of the same key, as long as each builds on the one before.
void extend_run(DeltaRun& run, std::span<const std::string_view> pairs) {
    for (size_t i = 2; i < pairs.size() && pairs[i] == pairs[0] && run.size() < kLongestDeltaRun; i += 2) {
        const auto next = read_delta(pairs[i + 1]);
        if (!next || next->digest_before != run.back().digest_after) return;
        run.push_back(*next);
    }
}

}  // namespace

PageSet& CellKeyspace::pages_of_head(const KeyRef& key, std::string_view head) {
    return run_.pages.open(0, key.slot, page_owner(ValueType::cell, head)->collection);
}

CellKeyspace::Opened& CellKeyspace::open(const KeyRef& key, uint64_t collection) {
    for (size_t i = 0; i < opened_in_use_; ++i)
        if (opened_[i]->pages->all.collection() == collection) return *opened_[i];
    if (opened_in_use_ == opened_.size()) opened_.push_back(std::make_unique<Opened>());
    Opened& opened = *opened_[opened_in_use_++];
    opened.recorder.clear();
    opened.recorder.uses_all_kinds = run_.cells->may_send_group_edits || run_.is_linearizable;
    opened.pages.emplace(run_.pages.open(0, key.slot, collection)).elements.journal = &opened.recorder;
    return opened;
}

PageSet* CellKeyspace::pages(std::string_view key, std::string_view record) {
    const auto owner = page_owner(ValueType::list, record);
    wants_pages_ |= !owner;  // the cell moves into pages after put()
    return owner ? &open(ref(key), owner->collection).pages->elements : nullptr;
}

std::string_view CellKeyspace::whole_of(const KeyRef& key) {
    const std::string_view cell = bytes_of(key);
    if (!is_paged_cell(cell)) return cell;
    PageSet& pages = pages_of_head(key, cell);
    run_.pages.fetch_all(pages, page_owner(ValueType::cell, cell)->bound);
    auto whole = whole_cell(cell, pages);
    if (!whole) throw PageIsDamaged{};
    return shown_.emplace_back(*std::move(whole));
}

// ---- own writes

void CellKeyspace::put_paged(const KeyRef& key, std::string_view record, int64_t expire_at_ms,
                             bool increments) {
    CellView head = CellView::of_valid(bytes_of(key));
    head.keep_digest();
    const uint64_t collection = page_owner(ValueType::list, record)->collection;
    TORC_CHECK(is_paged_cell(head.bytes()) &&
               page_owner(ValueType::cell, head.bytes())->collection == collection);
    Opened& opened = open(key, collection);
    if (increments) opened.recorder.mark_increment();
    if (PageSet* const pages = &opened.pages->elements; head.type() == ValueType::stream)
        opened.recorder.compare_streams(StreamValue(*head.plain_value(), pages), StreamValue(record, pages));
    const PagedWrite write{stamp(head.bytes()), record, expire_at_ms, opened.recorder.changes()};
    CellView next;
    const auto delta = write_paged(out_, head, *opened.pages, write, &next);
    if (!delta) throw PageIsDamaged{};
    write_delta(patch_, *delta);
    opened.recorder.clear();
    store_head(key, opened.pages->all, head, next);
    run_.cells->note_delta(key, patch_);

    if (!run_.is_linearizable) {
        DeltaBacklog& backlog = run_.cells->cluster().deltas;
        CellUndo& undo = run_.cells->undo;
        const DeltaBacklog::Origin origin{&run_, run_.now_ms};
        if (!undo.holds_deltas_of(key.bytes))
            backlog.append_under_way(run_.changes, key.shard(), key.bytes, origin);
        if (!undo.hold_delta(key.bytes, patch_, origin)) backlog.add(key.shard(), key.bytes, patch_, origin);
    }
    append_change(run_.changes, key.bytes, patch_);
    note_long_context(key, out_);
    note(KeyChange::What::changed, key.bytes);
}

/// Moves a string into pages after a partial change. Up to 16 KB, a patch and the whole record cost little
/// more than pages.
void CellKeyspace::page_string(const KeyRef& key) {
    if (run_.cells->may_page_strings && bytes_of(key).size() > 8 * run_.cells->cluster().least_paged)
        cached_record_ = run_.cells->force_into_pages(run_.batch, key, record(key));
}

/// Stores the head in `out_`, of which `after` is a view. A cell that has shrunk enough leaves its pages.
void CellKeyspace::store_head(const KeyRef& key, PageSet& pages, const CellView& before,
                              const CellView& after) {
    Record* const old = record(key);
    std::optional<std::string> whole;
    if (cell_weight(out_) < run_.cells->cluster().least_kept_paged()) whole = whole_cell(out_, pages);
    run_.pages.store(pages);
    // The head is stored even if a whole cell follows, because its bound says which pages to free.
    cached_record_ = run_.cells->replace(run_.batch, key, old, out_, after, &before);
    if (whole)
        cached_record_ =
            run_.cells->replace(run_.batch, key, cached_record_, *whole, CellView::of_valid(*whole));
    changed(key);
    note_ready(key.bytes);
}

/// Returns the cell without its paged value, for a write that replaces the value.
std::string_view CellKeyspace::without_pages(std::string_view cell) {
    if (!is_paged_cell(cell)) return cell;
    Cell rest = decode_valid_cell(cell);
    if (read_string_head(rest)) rest.siblings[0].type = ValueType::string;  // it has no layout byte
    rest.collections.clear();
    encode_cell(shown_.emplace_back(), rest);
    return shown_.back();
}

void CellKeyspace::copy(std::string_view from, Keyspace& target, std::string_view to) {
    Value value = *peek(from);
    if (value.type != ValueType::string && names_pages(value.bytes))
        value.bytes = *CellView::of_valid(whole_of(ref(from))).plain_value();
    target.put(to, value.type, value.bytes, value.expire_at_ms);
}

void CellKeyspace::rename(std::string_view from, std::string_view to) {
    copy(from, *this, to);
    erase(from);
}

// ---- other replicas' writes

/// Applies the first of `pairs`, a delta, and those that build on it. Returns how many the cell now has, or 0
/// if the delta was made for another version.
size_t CellKeyspace::take_deltas(std::span<const std::string_view> pairs) {
    const KeyRef key = ref(pairs[0]);
    if (bytes_of(key).empty()) return 0;
    DeltaRun deltas{*read_delta(pairs[1])};
    CellView head = CellView::of_valid(bytes_of(key));
    if (const DeltaFit fit = fit_of(deltas[0], head); fit != DeltaFit::next)
        return fit == DeltaFit::known ? 1 : 0;
    if (!is_paged_cell(head.bytes())) {
        cached_record_ = run_.cells->force_into_pages(run_.batch, key, record(key));
        head = CellView::of_valid(bytes_of(key));
        if (!is_paged_cell(head.bytes())) return 0;
    }
    extend_run(deltas, pairs);
    PageSet& pages = pages_of_head(key, head.bytes());
    if (!apply_deltas(out_, head, pages, deltas)) {
        run_.pages.drop();
        return 0;
    }
    store_head(key, pages, head, CellView::of_valid(out_));
    ClusterCore& cluster = run_.cells->cluster();
    for (size_t i = 0; i < deltas.size(); ++i) {
        cluster.stamps.observe(deltas[i].dot.stamp, run_.now_ms + StampClock::kObserveAheadMs);
        cluster.deltas.add(key.shard(), key.bytes, pairs[2 * i + 1], {nullptr, run_.now_ms});
        run_.cells->note_delta(key, pairs[2 * i + 1]);
    }
    return deltas.size();
}

/// Checks only each key's first new change. Its later changes are assumed to build on that one.
bool CellKeyspace::deltas_fit(std::span<const std::string_view> pairs) {
    std::unordered_set<std::string_view> changed;
    for (size_t i = 0; i < pairs.size(); i += 2) {
        if (changed.contains(pairs[i])) continue;
        const auto delta = read_delta(pairs[i + 1]);
        const DeltaFit fit = delta ? fit_of(*delta, CellView::parse(cell(pairs[i]))) : DeltaFit::next;
        if (fit == DeltaFit::unlike) return false;
        if (fit == DeltaFit::next) changed.insert(pairs[i]);
    }
    return true;
}

bool CellKeyspace::merge_all(std::span<const std::string_view> pairs) {
    bool has_deltas = false, has_several_keys = false;
    for (size_t i = 0; i < pairs.size(); i += 2) {
        has_deltas |= is_delta(pairs[i + 1]);
        has_several_keys |= pairs[i] != pairs[0];
    }
    if (has_deltas && has_several_keys && !deltas_fit(pairs)) return false;
    while (!pairs.empty()) {
        size_t taken = 1;
        if (is_delta(pairs[1]))
            taken = take_deltas(pairs);
        else if (!pairs[1].empty())
            (void)merge(pairs[0], pairs[1]);
        if (taken == 0) return false;
        pairs = pairs.subspan(2 * taken);
    }
    return true;
}

bool CellKeyspace::is_heavy(std::string_view cell) const {
    return is_heavy_collection(cell, run_.cells->cluster().most_light_weight());
}

/// Leaves the result in `out_`, which the caller stores.
Merged CellKeyspace::join_heavy(const KeyRef& key, std::string_view whole, size_t& dropped) {
    const std::string_view head = bytes_of(key);
    PageSet& pages = pages_of_head(key, head);
    const PagedJoinLimits limits{run_.siblings.most(key.bytes), run_.cells->cluster().least_kept_paged()};
    try {
        PagedJoin joined = join_into_pages(head, pages, whole, limits);
        out_ = std::move(joined.cell);
        dropped = joined.dropped;
    } catch (const StoredPages::Missing&) {
        throw PageIsDamaged{};
    }
    is_paged_cell(out_) ? run_.pages.store(pages) : run_.pages.drop();
    return Merged::joined;
}

// ---- damage

std::string_view CellKeyspace::sound_or_lost(std::string_view key) {
    const KeyRef at = ref(key);
    const bool read_in_place = std::exchange(run_.pages.cold.read_in_place, true);
    std::string_view cell;
    try {
        cell = is_heavy(bytes_of(at)) ? bytes_of(at) : whole_of(at);
        if (is_paged_cell(cell) && !has_sound_pages(run_.store, at.slot, cell)) throw PageIsDamaged{};
    } catch (const PageIsDamaged&) {
        cell = {};
        ClusterCore& cluster = run_.cells->cluster();
        const auto owners = run_.topology->ring->owners(at.shard());
        const bool is_only_copy =
            cluster.placement.copies(key) == 1 ||
            std::ranges::all_of(owners, [&](NodeId owner) { return owner == cluster.self; });
        if (!is_only_copy && has_damaged_pages(run_.store, at.slot, bytes_of(at))) {
            log_warning("A value in slot {} has a damaged page: it is being restored from the other replicas",
                        at.slot);
            forget(key);
            cluster.unsettle(at.shard());
        }
    }
    run_.pages.cold.read_in_place = read_in_place;
    return cell;
}

}  // namespace torc
