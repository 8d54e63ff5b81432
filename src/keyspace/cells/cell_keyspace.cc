#include "keyspace/cells/cell_keyspace.h"

#include <algorithm>
#include <unordered_set>
#include <utility>

#include "base/check.h"
#include "base/config/config.h"
#include "base/io/log.h"
#include "base/mutant.h"
#include "base/prefetch.h"
#include "bus/bus_message.h"
#include "cluster/ring/cell_levels.h"
#include "cluster/wire/slots.h"
#include "consensus/group_table.h"
#include "keyspace/cells/cell_store.h"
#include "keyspace/cells/flush_change.h"
#include "keyspace/cells/flush_mark.h"
#include "keyspace/cells/merge_guard.h"
#include "keyspace/cells/stored_locks.h"
#include "keyspace/cells/usable_keys.h"
#include "keyspace/cells/write_stamps.h"
#include "keyspace/cluster_state/shard_plan.h"
#include "keyspace/key_refused.h"
#include "keyspace/stored_pages.h"
#include "repl/cell/blind_values.h"
#include "repl/cell/cell_patch.h"
#include "repl/cell/cell_trim.h"
#include "repl/cell/paged_string.h"
#include "repl/collection/cell_value.h"
#include "repl/paged/delta_replay.h"
#include "repl/paged/paged_join.h"
#include "repl/versions/cell_codec.h"
#include "types/hash/hash_value.h"
#include "types/large_string.h"

namespace torc {
namespace {

/// Collections below that size cost as much to keep as to write.
constexpr size_t kLeastDraft = 2048;
constexpr size_t kMostDrafts = 4;
/// A write has an edit (repl/cell/cell_edit.h) if its cell has between a sixteenth of
/// ClusterCore::least_patched and so many bytes. Where an edit can't be used the whole cell is sent, so
/// larger cells get byte patches.
constexpr size_t kEditedFraction = 16, kMostEdited = 4096;

/// A node that is neither a replica nor a fallback gets no writes of the key. It fetches a copy for each
/// command, such as the source of a COPY, and the next fetch must not be reported as a change.
void note_read_for_tracking(const RunningCommand& run, const KeyRef& key) {
    ClusterCore& cluster = run.cells->cluster();
    if (!cluster.changed_keys.wanted()) return;
    const auto is_live_peer = [&](NodeId owner) {
        const Peer* const peer = run.topology->peer(owner);
        return peer != nullptr && peer->liveness == Liveness::alive;
    };
    if (!std::ranges::all_of(run.topology->ring->owners(key.shard()), is_live_peer))
        cluster.changed_keys.note_read(key, run.now_ms);
}

}  // namespace

bool answers_for(const Topology& topology, NodeId self, ShardId shard) {
    for (const NodeId owner : topology.ring->owners(shard)) {
        if (owner == self) return true;
        const Peer* peer = topology.peer(owner);
        if (peer != nullptr && peer->usable()) return false;
    }
    return false;
}

void CellKeyspace::begin() {
    if (!edits_.empty()) finish_edits();
    StoreKeyspace::begin();
    if (!shown_.empty()) shown_.clear();  // of a deque it's no trifle
    cell_walk_.begin();
    wants_pages_ = false;
    opened_in_use_ = 0;
    run_.blind.reset();
    run_.pushes_to_front = false;
}

void CellKeyspace::finish() {
    finish_edits();
    while (!drafts_.empty()) settle(std::string(drafts_.front().name));
    if (!run_.pages.empty()) StoreKeyspace::finish();
    opened_in_use_ = 0;
    cached_ = {};
}

void CellKeyspace::finish_edits() {
    while (!edits_.empty()) {
        const Edit edit = std::move(edits_.front());
        edits_.pop_front();
        put(edit.name, ValueType::string, edit.bytes, edit.expire_at_ms);
    }
    cached_ = {};
}

// ---- drafts

CellKeyspace::Draft* CellKeyspace::draft_of(std::string_view key) {
    if (__builtin_expect(drafts_.empty(), 1)) return nullptr;
    const auto found = std::ranges::find(drafts_, key, &Draft::name);
    return found == drafts_.end() ? nullptr : &*found;
}

/// Only in place of a collection of the same type: nobody who goes by names sees a difference.
bool CellKeyspace::put_draft(std::string_view key, ValueType type, std::string_view bytes, int64_t expire_at_ms) {
    const bool more_may_follow = run_.pages.cold.read_in_place;
    if (!more_may_follow || run_.blind || is_sibling_type(type) || bytes.size() < kLeastDraft) return false;
    if (given_stamp) return false;  // another node, which may have listeners, must make the same writes
    // All else of that size is in pages, or about to be.
    if (type == ValueType::list || type == ValueType::stream || names_pages(bytes) || has_outgrown(type, bytes)) return false;
    // Who is told of each change sees each; and the last field that expires takes the key with it.
    if (run_.news.any_wish() || (type == ValueType::hash && has_expiring_fields(bytes))) return false;
    if (Draft* const draft = draft_of(key); draft != nullptr && draft->type == type) {
        draft->record = bytes;
        draft->expire_at_ms = expire_at_ms;
        return true;
    }
    const auto present = visible(ref(key));
    if (!present || present->type != type) return false;
    Draft draft{std::string(key), type, std::string(bytes), expire_at_ms};  // first: `bytes` may be another one's
    if (drafts_.size() == kMostDrafts) settle(std::string(drafts_.front().name));
    drafts_.push_back(std::move(draft));
    return true;
}

void CellKeyspace::drop_draft(std::string_view key) {
    if (!drafts_.empty()) std::erase_if(drafts_, [key](const Draft& draft) { return draft.name == key; });
}

void CellKeyspace::settle(std::string_view key) {
    Draft* const found = draft_of(key);
    if (found == nullptr) return;
    const Draft draft = std::move(*found);
    drafts_.erase(drafts_.begin() + (found - drafts_.data()));
    put_value(key, draft.type, draft.record, draft.expire_at_ms);
}

uint64_t CellKeyspace::memory_usage(std::string_view key) {
    settle(key);
    return StoreKeyspace::memory_usage(key);
}

bool CellKeyspace::hidden(const CellView& view) const {
    const int64_t at = view.expire_at_ms();
    return at != kNoExpiry && at <= run_.now_ms;
}

WriteStamp CellKeyspace::stamp(const KeyRef& key, std::string_view old) {
    if (__builtin_expect(given_stamp.has_value(), 0) && floor_of(old) < given_stamp->stamp)
        return given_write_stamp(run_, *given_stamp, old);
    return next_write_stamp(run_, key, old);
}

std::string_view CellKeyspace::bytes_of(const KeyRef& key) {
    const Record* found = record(key);
    return found == nullptr ? std::string_view() : found->value();
}

void CellKeyspace::note_expiry(const KeyRef& key, const CellView& view) {
    const auto record = view.type() == ValueType::hash ? view.plain_value() : std::nullopt;
    if (!hidden(view) && !(record && has_expiring_fields(*record))) return;
    run_.saw_expiry = true;
    run_.expiry_shard = key.shard();
}

std::optional<Value> CellKeyspace::visible(const KeyRef& key) {
    if (__builtin_expect(run_.news.any_wish(), 0)) note_read_for_tracking(run_, key);
    const std::string_view bytes = bytes_of(key);
    if (bytes.empty()) return std::nullopt;
    prefetch_rest(bytes);
    const CellView view = CellView::of_valid(bytes);
    if (!view.exists()) return std::nullopt;
    if (__builtin_expect(run_.is_linearizable, 0)) note_expiry(key, view);
    if (hidden(view)) {
        if (run_.expired.size() < RunningCommand::kMostNoted) run_.expired.emplace_back(key.bytes);
        return std::nullopt;
    }
    const ValueType type =
        is_paged_cell(bytes) && view.type() == ValueType::string ? kLargeString : view.type();
    if (const auto plain = view.plain_value()) return Value{type, *plain, view.key_expire_at_ms()};
    shown_.emplace_back();
    const std::string_view sum = view.value(shown_.back());
    return Value{ValueType::string, sum, view.expire_at_ms()};
}

std::optional<Value> CellKeyspace::look(std::string_view key, unsigned traces) {
    if (const Draft* const draft = draft_of(key); __builtin_expect(draft != nullptr, 0)) {
        if ((traces & kCounted) != 0) count_look(key, true);
        return Value{draft->type, draft->record, draft->expire_at_ms};
    }
    const KeyRef at = ref(key);
    const auto value = visible(at);
    if ((traces & kCounted) != 0) count_look(key, value.has_value());
    if (value && (traces & kUsed) != 0 && run_.touch) {
        run_.store.touch(cached_record_, run_.now_ms);
        if (run_.cells->on_use) run_.cells->on_use(at);
    }
    if (__builtin_expect(value && value->type == kLargeString, 0)) return shown_string(key, *value, traces);
    return value;
}

/// Returns nothing if the whole cell is to be sent.
std::string_view CellKeyspace::patch_for(const KeyRef& key, std::string_view cell, std::string_view edit) {
    if (!edit.empty() || cell.size() < run_.cells->cluster().least_patched) return edit;
    patch_.clear();
    return append_patch(patch_, bytes_of(key), cell) ? patch_ : std::string_view();
}

void CellKeyspace::tell_replicas(const KeyRef& key, std::string_view cell, std::string_view edit) {
    std::string& whole = run_.changes;
    std::string& patched = run_.patched_changes;
    const size_t begin = whole.size();
    const std::string_view patch = patch_for(key, cell, edit);
    if (!patch.empty()) {
        if (patched.empty() && !whole.empty()) patched = whole;
        append_patched_change(patched, key.bytes, patch);
    }
    append_change(whole, key.bytes, cell);
    if (patch.empty() && !patched.empty()) patched.append(whole, begin);
}

void CellKeyspace::replace(const KeyRef& key, std::string_view cell, const CellView* before,
                           std::string_view edit) {
    if (__builtin_expect(run_.is_linearizable, 0)) return overwrite(key, cell, edit);
    tell_replicas(key, cell, edit);
    cached_record_ =
        run_.cells->write(run_.batch, key, record(key), cell, CellView::of_valid(cell), before);
    note_long_context(key, cell);
}

/// A follower can't ask for the whole cell. So it gets a patch only for a version whose bytes this node has sent.
void CellKeyspace::tell_followers(const KeyRef& key, std::string_view cell, const CellView& view,
                                  std::string_view edit) {
    ClusterCore& cluster = run_.cells->cluster();
    std::string_view patch;
    if (cell.size() >= cluster.least_patched / kEditedFraction && run_.cells->may_patch_entries) {
        auto& stamps = cluster.groups->sent_stamps[key.shard()];
        const Stamp sent = std::exchange(stamps[key.hash % stamps.size()], view.newest());
        if (const std::string_view old = bytes_of(key); !old.empty() && !is_paged_cell(old)) {
            const CellView before = CellView::of_valid(old);
            if (before.newest() == sent && !wants_pages(before, cluster.least_paged)) patch = patch_for(key, cell, edit);
        }
    }
    patch.empty() ? append_change(run_.changes, key.bytes, cell) : append_patched_change(run_.changes, key.bytes, patch);
}

/// Followers overwrite their copies, so a deletion needs no tombstone.
void CellKeyspace::overwrite(const KeyRef& key, std::string_view cell, std::string_view edit) {
    const CellView view = CellView::of_valid(cell);
    Record* const old = record(key);
    if (view.exists()) {
        tell_followers(key, cell, view, edit);
        cached_record_ = run_.cells->write(run_.batch, key, old, cell, view);
        return note_long_context(key, cell);
    }
    if (old == nullptr) return;
    append_change(run_.changes, key.bytes, {});
    run_.cells->forget(run_.batch, key, old);
    cached_record_ = nullptr;
}

void CellKeyspace::note_long_context(const KeyRef& key, std::string_view cell) {
    if (__builtin_expect(listed_entries(cell) <= kUsualEntries, 1)) return;
    const bool is_due = cell_weight(cell) <= kMostTrimmed || (run_.is_linearizable && is_due_for_trim(cell));
    if (is_due && run_.long_contexts.size() < RunningCommand::kMostNoted)
        run_.long_contexts.emplace_back(key.bytes);
}

void CellKeyspace::note_expired_cell(std::string_view key, const CellView& view) {
    std::string scratch;
    const bool names_fields = view.type() == ValueType::hash && run_.news.any_wish();
    note_expired(key, view.type(), names_fields ? view.value(scratch) : "", view.expire_at_ms());
}

void CellKeyspace::note_write(const KeyRef& key, const CellView& after) {
    if (!after.exists()) return note(KeyChange::What::removed, key.bytes);
    if (const auto before = CellView::parse(bytes_of(key)); before && before->exists()) {
        if (!hidden(*before)) return note(KeyChange::What::changed, key.bytes, before->type() != after.type());
        note_expired_cell(key.bytes, *before);
    }
    note(KeyChange::What::added, key.bytes);
}

void CellKeyspace::store(const KeyRef& key, std::string_view cell, const CellView* before,
                         std::string_view edit) {
    if (__builtin_expect(run_.news.any_wish(), 0)) note_write(key, CellView::of_valid(cell));
    replace(key, cell, before, edit);
    changed(key);
}

void CellKeyspace::put(std::string_view key, ValueType type, std::string_view bytes, int64_t expire_at_ms) {
    if (__builtin_expect(run_.pages.cold.read_in_place, 0) && put_draft(key, type, bytes, expire_at_ms)) return;
    put_value(key, type, bytes, expire_at_ms);
    drop_draft(key);
}

void CellKeyspace::put_incremented(std::string_view key, ValueType type, std::string_view bytes,
                                   int64_t expire_at_ms, std::string_view element) {
    if (run_.is_linearizable) return put(key, type, bytes, expire_at_ms);  // no other node adds to it
    if (type != ValueType::string)
        return put_after_draft(key, {type, bytes, expire_at_ms}, {Intent::increment, element});
    const KeyRef at = ref(key);
    const std::string_view old = countable(at);
    write_sum(out_, old, stamp(at, old), bytes) ? store(at, out_) : put(key, type, bytes, expire_at_ms);
}

void CellKeyspace::put_field_expiries(std::string_view key, std::string_view bytes, int64_t expire_at_ms) {
    if (run_.is_linearizable || mutant("field-expiry-rewrites"))
        return put(key, ValueType::hash, bytes, expire_at_ms);
    put_after_draft(key, {ValueType::hash, bytes, expire_at_ms}, {Intent::set_expiry});
}

void CellKeyspace::put_after_draft(std::string_view key, const Value& value, const WriteIntent& intent) {
    if (draft_of(key) == nullptr) return put_value(key, value.type, value.bytes, value.expire_at_ms, intent);
    const std::string record(value.bytes);  // which may be the draft's
    settle(key);
    put_value(key, value.type, record, value.expire_at_ms, intent);
}

void CellKeyspace::put_value(std::string_view key, ValueType type, std::string_view bytes,
                             int64_t expire_at_ms, const WriteIntent& intent) {
    const KeyRef at = ref(key);
    if (type != ValueType::string && names_pages(bytes)) return put_paged(at, bytes, expire_at_ms, intent);
    std::string_view old = bytes_of(at);
    const bool overwrites = !old.empty();
    CellView before = overwrites ? CellView::of_valid(old) : CellView();
    if (__builtin_expect(hidden(before), 0) && !given_stamp) {
        if (before.has_late_additions())
            return put_beside_late_additions(at, {type, bytes, expire_at_ms}, intent);
        if (split_began(run_) != 0) {
            delete_if_expired(at);  // marks the key's end, for the blind additions that may still arrive
            before = CellView::of_valid(old = bytes_of(at));
        }
    }
    const bool keeps_values = run_.blind && run_.blind->keeps_values;
    const bool ends_stream = overwrites && before.exists() && before.type() == ValueType::stream;
    ClusterCore& cluster = run_.cells->cluster();
    if (before.siblings() > 1 && !keeps_values)
        ClusterCounters::add(cluster.counters.siblings_overwritten_unread);
    const bool wants_edit = old.size() >= cluster.least_patched / kEditedFraction && old.size() <= kMostEdited;
    edit_.clear();
    WriteStamp next = stamp(at, old);
    set_intent(next, intent, run_, at.shard());
    // The elements of an expired key must not keep their dots, which a concurrent deletion covers.
    const bool starts_anew = is_paged_cell(old) || (hidden(before) && !mutant("expired-elements-kept"));
    if (keeps_values)
        write_value(out_, whole_of(at), next, bytes, expire_at_ms, type);
    else if (is_sibling_type(type))
        write_value(out_, run_.is_linearizable ? std::string_view() : old, next, bytes, expire_at_ms, type);
    else
        write_record(out_, starts_anew ? without_collections(old) : old, next, type, bytes, expire_at_ms,
                     wants_edit ? &edit_ : nullptr);
    store(at, out_, overwrites ? &before : nullptr, edit_);
    if (overwrites && run_.touch && cached_record_ != nullptr) run_.store.touch(cached_record_, run_.now_ms);
    if (type != ValueType::string || ends_stream) note_ready(at.bytes);
    if (__builtin_expect(wants_pages_, 0) && type == ValueType::string) page_string(at);
}

/// The command has found no key. So its write is concurrent with the additions, and must not replace them.
void CellKeyspace::put_beside_late_additions(const KeyRef& key, const Value& value,
                                             const WriteIntent& intent) {
    delete_if_expired(key);
    const std::string_view old = whole_of(key);
    std::string written;
    WriteStamp next = stamp(key, old);
    next.intent = intent;
    if (is_sibling_type(value.type))
        write_value(written, {}, next, value.bytes, value.expire_at_ms, value.type);
    else
        write_record(written, {}, next, value.type, value.bytes, value.expire_at_ms);
    merge_cells(out_, old, written, run_.siblings.most(key.bytes));
    store(key, out_);
    note_ready(key.bytes);
}

std::span<char> CellKeyspace::edit(std::string_view key) {
    const auto value = peek(key);
    TORC_CHECK(value.has_value());
    edits_.push_back({std::string(key), std::string(value->bytes), value->expire_at_ms});
    return edits_.back().bytes;
}

void CellKeyspace::delete_if_expired(const KeyRef& key) {
    const std::string_view old = bytes_of(key);
    if (old.empty() || !hidden(*CellView::parse(old))) return;
    if (const CellView view = CellView::of_valid(old); view.exists()) note_expired_cell(key.bytes, view);
    delete_expired(key);
    changed(key);
}

void CellKeyspace::delete_expired(const KeyRef& key) {
    const std::string_view old = bytes_of(key);
    if (CellView::of_valid(old).has_late_additions()) {
        write_end_of_key(out_, whole_of(key), stamp(key, old));
        note_ready(key.bytes);
    } else {
        write_delete(out_, old, stamp(key, old), true);
    }
    replace(key, out_);
}

std::string_view CellKeyspace::countable(const KeyRef& key) {
    delete_if_expired(key);
    return whole_of(key);
}

std::optional<std::string_view> CellKeyspace::open_blind_additions(std::string_view key, ValueType type) {
    const ClusterCore& cluster = run_.cells->cluster();
    if (!cluster.members_read_origins.load() || mutant("deleted-items-return")) return std::nullopt;
    const Cell cell = decode_valid_cell(bytes_of(ref(key)));
    const Sibling* const own = own_blind_value(cell, cluster.actor, split_began(run_), type);
    run_.blind->keeps_values = true;
    run_.blind->replaced_stamp = own == nullptr ? 0 : own->dot.stamp;
    return own == nullptr ? std::string_view() : own->bytes;
}

void CellKeyspace::add(std::string_view key, int64_t amount, std::string_view result, int64_t expire_at_ms) {
    const KeyRef at = ref(key);
    // A total that can't grow any further: the sum becomes the value.
    const std::string_view old = countable(at);
    if (run_.is_linearizable || !write_add(out_, old, stamp(at, old), amount))
        return put(key, ValueType::string, result, expire_at_ms);
    store(at, out_);
}

void CellKeyspace::add_decimal(std::string_view key, long double amount, std::string_view result,
                               int64_t expire_at_ms) {
    const KeyRef at = ref(key);
    const std::string_view old = countable(at);
    if (run_.is_linearizable || !write_add_decimal(out_, old, stamp(at, old), amount))
        return put(key, ValueType::string, result, expire_at_ms);
    store(at, out_);
}

Siblings CellKeyspace::siblings(std::string_view key) {
    settle(key);
    Siblings found{std::string(kEmptyContext), {}, kNoExpiry};
    note_read_for_tracking(run_, ref(key));
    const std::string_view bytes = bytes_of(ref(key));
    if (bytes.empty()) return found;
    const auto view = CellView::parse(bytes);
    found.token = context_token(view->context());
    if (!view->exists() || hidden(*view)) return found;
    const CellView whole = is_sibling_type(view->type()) ? CellView::of_valid(whole_of(ref(key))) : *view;
    found.values = whole.values();
    found.types = whole.value_types();
    found.expire_at_ms = view->expire_at_ms();
    return found;
}

bool CellKeyspace::put_resolved(std::string_view key, std::string_view token, ValueType type,
                                std::string_view bytes, int64_t expire_at_ms) {
    Context seen;
    if (token != kEmptyContext) {
        const auto parsed = parse_context_token(token);
        if (!parsed) return false;
        seen = *parsed;
    }
    settle(key);
    const KeyRef at = ref(key);
    const std::string_view old = whole_of(at);
    write_resolved(out_, old, stamp(at, old), bytes, expire_at_ms, std::move(seen), run_.siblings.most(key), type);
    store(at, out_);
    return true;
}

bool CellKeyspace::erase(std::string_view key) {
    drop_draft(key);
    const KeyRef at = ref(key);
    const auto value = visible(at);
    if (!value) return false;
    if (value->type == ValueType::stream) note_ready(key);  // its groups' readers are told
    const std::string_view old = bytes_of(at);
    write_delete(out_, old, stamp(at, old));
    store(at, out_);
    return true;
}

void CellKeyspace::set_expiry(std::string_view key, int64_t at_ms) {
    if (Draft* const draft = draft_of(key)) {
        draft->expire_at_ms = at_ms;
        return;
    }
    const KeyRef at = ref(key);
    const auto value = visible(at);
    TORC_CHECK(value.has_value());
    // As on a single server, a string whose expiry is changed moves to pages.
    if (value->type == ValueType::string && value->expire_at_ms != kNoExpiry && run_.store.log_enabled())
        page_string(at);
    const std::string_view old = bytes_of(at);
    if (is_paged_cell(old)) return put_paged(at, visible(at)->bytes, at_ms);
    write_expiry(out_, old, stamp(at, old), at_ms);
    store(at, out_);
}

std::string_view CellKeyspace::cell(std::string_view key) {
    return bytes_of(ref(key));
}

MergeGuard CellKeyspace::merge_guard() const {
    return {run_.cells->cluster(), *run_.topology};
}

Merged CellKeyspace::merge(const KeyRef& key, const CellView& incoming) {
    ClusterCounters& counters = run_.cells->cluster().counters;
    size_t dropped = 0;
    std::string_view mine = bytes_of(key);
    std::optional<Merged> merged;
    if (__builtin_expect(is_paged_cell(mine), 0)) {
        merged = merge_by_contexts(out_, mine, incoming);
        if (!merged && is_heavy(mine)) merged = join_heavy(key, incoming.bytes(), dropped);
        if (!merged) mine = whole_of(key);
    }
    if (!merged) merged = merge_cells(out_, mine, incoming.bytes(), run_.siblings.most(key.bytes), &dropped);
    if (merged == Merged::unchanged) return *merged;
    if (dropped != 0) ClusterCounters::add(counters.siblings_dropped, dropped);
    const CellView view = merged == Merged::taken ? incoming : CellView::of_valid(out_);
    run_.cells->cluster().stamps.observe(view.newest(), run_.now_ms + StampClock::kObserveAheadMs);
    const size_t siblings = view.siblings();
    if (siblings > 1) {
        uint64_t most = counters.most_siblings.load(std::memory_order_relaxed);
        while (most < siblings && !counters.most_siblings.compare_exchange_weak(most, siblings)) {
        }
    }
    cached_record_ = run_.cells->replace(run_.batch, key, record(key), out_, view);
    changed(key);
    if (view.type() != ValueType::string) note_ready(key.bytes);
    return *merged;
}

void CellKeyspace::take_successor(const KeyRef& key, Record* old, const CellView* before,
                                  const CellView& cell) {
    run_.cells->cluster().stamps.observe(cell.newest(), run_.now_ms + StampClock::kObserveAheadMs);
    run_.cells->replace(run_.batch, key, old, cell.bytes(), cell, before);
    changed(key);
    if (cell.type() != ValueType::string) note_ready(key.bytes);
}

bool CellKeyspace::expire(std::string_view key) {
    const KeyRef at = ref(key);
    const std::string_view bytes = bytes_of(at);
    if (bytes.empty() || !has_own_level(run_, key)) return false;
    const auto view = CellView::parse(bytes);
    if (!view->exists() || !hidden(*view)) return false;
    if (view->type() == ValueType::stream) note_ready(key);
    note_expired_cell(key, *view);
    delete_expired(at);
    KeyspaceCounters::add(run_.counters.expired);
    const DatabaseKey watched = watched_as(key);
    if (run_.watches.any(at.shard())) run_.watches.touch_expired(at.shard(), watched.db, watched.key);
    return true;
}

bool CellKeyspace::decides_alone(ShardId shard) const {
    const ClusterCore& cluster = run_.cells->cluster();
    return answers_for(*run_.topology, cluster.self, shard) && cluster.settled(shard) && cluster.taken(shard);
}

bool CellKeyspace::evict(std::string_view key, std::string_view mark) {
    const KeyRef at = ref(key);
    run_.cells->cluster().evictions.ran(at.hash);
    const Record* const found = record(at);
    if (found == nullptr || eviction_mark(*found) != mark || !has_own_level(run_, key)) return false;
    if (!run_.is_linearizable && !decides_alone(at.shard())) return false;
    if (is_lock_table(key) || is_locked_cell(run_, key)) return false;
    const auto view = CellView::parse(found->value());
    if (!view->exists()) return false;
    if (hidden(*view)) return expire(key);
    write_delete(out_, found->value(), stamp(at, found->value()));
    replace(at, out_);
    TORC_CHECK(!run_.changes.empty());  // Invariant 18
    changed(at);
    KeyspaceCounters::add(run_.counters.evicted);
    note(KeyChange::What::evicted, key);
    return true;
}

void CellKeyspace::note_remote_use(std::string_view key) {
    if (Record* const found = record(ref(key))) run_.store.touch(found, run_.now_ms);
}

bool CellKeyspace::trim(std::string_view key, std::span<const OthersCell> others, const EndedBefore& ended) {
    const KeyRef at = ref(key);
    if (!has_own_level(run_, key)) return false;
    if (run_.is_linearizable) return trim_linearizable(at);
    const std::string_view mine = whole_of(at);
    if (mine.empty() || !decides_alone(at.shard()) || hidden(*CellView::parse(mine))) return false;
    std::vector<Context> known;
    for (const OthersCell& other : others) {
        if ((other.cell.empty() && !other.owner) || mutant("entry-retired-early")) continue;
        if (other.cell.empty()) return false;
        if (is_paged_cell(other.cell) ? !has_all_of(mine, other.cell)
                                      : merge_cells(out_, mine, other.cell, SIZE_MAX) != Merged::unchanged)
            return false;
        known.push_back(CellView::parse(other.cell)->context());
    }
    const Context own = CellView::of_valid(mine).context();
    const auto is_everywhere = [&known](const Dot& dot) {
        return std::ranges::all_of(known, [&dot](const Context& context) { return context.covers(dot); });
    };
    const auto may_retire = [&](const Dot& entry) {
        return (ended(entry, own) || mutant("entry-retired-early")) && is_everywhere(entry);
    };
    ClusterCore& cluster = run_.cells->cluster();
    if (trim_cell(out_, mine, may_retire))
        ClusterCounters::add(cluster.counters.entries_retired, listed_entries(mine) - listed_entries(out_));
    else if (!cluster.members_read_origins.load() ||
             !write_fold(out_, mine, stamp(at, mine), {may_retire, is_everywhere}))
        return false;
    replace(at, out_);
    return true;
}

void CellKeyspace::forget(std::string_view key) {
    const KeyRef at = ref(key);
    Record* found = record(at);
    if (found == nullptr) return;
    run_.cells->forget(run_.batch, at, found);
    cached_ = {};
}

void CellKeyspace::replicate_again(std::string_view key) {
    const KeyRef at = ref(key);
    if (const std::string_view cell = bytes_of(at); !is_paged_cell(cell)) tell_replicas(at, cell, {});
}

void CellKeyspace::log_again(std::string_view key) {
    const KeyRef at = ref(key);
    Record* found = record(at);
    if (found == nullptr) return;
    if (is_paged_cell(found->value())) {
        const std::string cell(sound_or_lost(key));
        if (!cell.empty()) cached_record_ = run_.cells->replace(run_.batch, at, found, cell, CellView::of_valid(cell));
        return;
    }
    out_ = found->value();
    cached_record_ = run_.store.put(run_.batch, 0, at, found, ValueType::cell, out_, kNoExpiry);
}

// ---- whole databases

unsigned CellKeyspace::databases() const {
    const ClusterCore& cluster = run_.cells->cluster();
    return cluster.databases_enabled.load(std::memory_order_relaxed) ? cluster.databases : 1;
}

ClusterDatabase& CellKeyspace::other_database(DbId db) {
    return others_.try_emplace(db, *this, db).first->second;
}

/// True if the shard's only copy, which is this one, has a missing or damaged table.
static bool has_lost_keys(const RunningCommand& run, ShardId shard) {
    const auto owners = run.topology->ring->owners(shard);
    if (run.walked_shards != nullptr && !run.walked_shards->test(shard)) return false;
    return owners.size() == 1 && owners[0] == run.cells->cluster().self && run.store.is_table_damaged(shard);
}

void CellKeyspace::flush_database(DbId db) {
    if (!all_have_own_level(run_)) throw KeyRefused{kKeyOfOtherLevel};
    const auto has_keys = [db](const ShardCells& cells) { return cells.by_db.keys(db) != 0; };
    if (std::ranges::any_of(run_.cells->cluster().cells, has_keys))
        log_flush_mark(run_.store, {shown_db(db)}, run_.now_ms);
    for (ShardId shard = 0; shard < kShards; ++shard)
        if (walk_of(db).lists(shard) || has_lost_keys(run_, shard)) flush_shard(shard, db);
}

void CellKeyspace::flush_shard(ShardId shard, std::optional<DbId> db) {
    if (!cell_walk_.lock(shard)) return;
    if (db && run_.cells->cluster().cells[shard].by_db.keys(*db) == 0 && !has_lost_keys(run_, shard)) return;
    const size_t earlier_changes = run_.changes.size();
    for (const std::string& name : load_flushed(shard, db)) {
        run_.walk.count_flush_step();
        (void)expire(name);
        (void)erase(name);  // an expired key may have left late additions
    }
    if (run_.is_linearizable && all_have_own_level(run_) && run_.changes.size() != earlier_changes) {
        run_.changes.resize(earlier_changes);
        append_flush(run_.changes, shard, db);
    }
    // Lost keys get no tombstones, so they would return with their table.
    if (has_lost_keys(run_, shard)) throw KeyRefused{kFlushMetLostKeys};
}

/// Brings the keys that a flush deletes into memory, and returns their names.
std::vector<std::string> CellKeyspace::load_flushed(ShardId shard, std::optional<DbId> db) {
    const auto is_flushed = [&](std::string_view name) {
        if (is_lock_table(name) || (db && split_cell_name(name).db != *db)) return false;
        if (is_switching_cell(*run_.topology->ring, name)) throw KeyRefused{kKeyIsSwitching};
        return has_own_level(run_, name);
    };
    const KeyCursor cursor(run_.store);
    std::vector<std::string> names;
    cell_walk_.check_read(cursor.walk_shard(shard, [&](const WalkedKey& key) {
        run_.walk.count_flush_step();
        if (key.state == WalkedKey::State::lost_record) return cell_walk_.check_lost({&key.address, 1});
        if (key.has_name() && !is_flushed(key.key)) return;
        if (key.is_sound()) {
            if (cursor.load(key) != nullptr) names.emplace_back(key.key);
            return;
        }
        // An entry deletes a key by its name. A tombstone needs the context, which is in the damaged value.
        if (!key.has_name() || !run_.is_linearizable)
            cell_walk_.check_damage({.name = key.key, .state = key.state, .slot = key.slot});
        if (!key.has_name()) return;
        const KeyRef damaged = make_key_ref(key.key, run_.store.hash_seed());
        if (run_.cells->lose(run_.batch, damaged, key.address, *key.stored) && run_.is_linearizable)
            append_change(run_.changes, key.key, {});
    }));
    return names;
}

void CellKeyspace::swap(unsigned, unsigned) {
    TORC_CHECK(!"a cluster swaps databases in its ring");
}

// ---- On a ring with linearizable keys: a command stays with the keys of its own level, and the
// leader trims contexts by itself (docs/internals/linearizable.md).

std::string_view CellKeyspace::refusal_of_undeclared(std::string_view key, bool writes) const {
    return torc::refusal_of_undeclared(run_, key, writes);
}

void CellKeyspace::take(std::string_view key) {
    if (const std::string_view refusal = refusal_of_undeclared(key, false); !refusal.empty())
        throw KeyRefused{refusal};
    if (const std::string_view refusal = refusal_of_own_copy(run_, key); !refusal.empty())
        throw KeyRefused{refusal};
    StoreKeyspace::take(key);
}

/// A trim sends the whole cell. So a heavy one is trimmed only at a leader's first write, and only once in as
/// many terms as it has multiples of kMostTrimmed.
bool CellKeyspace::is_due_for_trim(std::string_view heavy_cell) {
    if (listed_entries(heavy_cell) % (cell_weight(heavy_cell) / kMostTrimmed) != 0) return false;
    const CellView view = CellView::of_valid(heavy_cell);
    return std::ranges::count(view.context().entries, view.newest(), &Dot::birth) != 0;
}

/// No other copy is ever merged into this one, so every entry of the context that names nothing can go.
bool CellKeyspace::trim_linearizable(const KeyRef& key) {
    const auto any = [](const Dot&) { return true; };
    const std::string_view head = bytes_of(key);
    if (head.empty() || hidden(CellView::of_valid(head))) return false;
    const size_t before = listed_entries(head);
    if (!trim_cell(out_, whole_of(key), any)) return false;
    ClusterCounters::add(run_.cells->cluster().counters.entries_retired, before - listed_entries(out_));
    replace(key, out_);
    return true;
}

// ---- Cells in pages (repl/paged/paged_cell.h). Each change of a head puts its pages into the batch at once, so
// head and pages agree even if the rest of the command fails.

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

OpenedCell& CellKeyspace::open(const KeyRef& key, uint64_t collection) {
    for (size_t i = 0; i < opened_in_use_; ++i)
        if (opened_[i]->pages().all.collection() == collection) return *opened_[i];
    if (opened_in_use_ == opened_.size()) opened_.push_back(std::make_unique<OpenedCell>());
    OpenedCell& opened = *opened_[opened_in_use_++];
    opened.open(run_.pages.open(0, key.slot, collection), run_.cells->may_send_group_edits || run_.is_linearizable);
    return opened;
}

PageSet* CellKeyspace::pages(std::string_view key, std::string_view record) {
    const auto owner = page_owner(ValueType::list, record);
    wants_pages_ |= !owner;  // the cell moves into pages after put()
    return owner ? &open(ref(key), owner->collection).pages().elements : nullptr;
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

void CellKeyspace::prepare_put(std::string_view key, std::string_view record, int64_t expire_at_ms) {
    const KeyRef at = ref(key);
    OpenedCell& opened = open(at, page_owner(ValueType::list, record)->collection);
    const CellView head = CellView::of_valid(bytes_of(at));
    opened.write(out_, patch_, head, stamp(at, head.bytes()), record, expire_at_ms);
    (void)whole_if_shrunk(opened.pages().all);  // loads the pages that store_head() will read
    opened.keep_for_next_write(out_, patch_);
}

void CellKeyspace::put_paged(const KeyRef& key, std::string_view record, int64_t expire_at_ms,
                             const WriteIntent& intent) {
    CellView head = CellView::of_valid(bytes_of(key));
    head.keep_digest();
    OpenedCell& opened = open(key, page_owner(ValueType::list, record)->collection);
    if (is_increment(intent.kind)) opened.mark_increment();
    WriteStamp write = stamp(key, head.bytes());
    set_intent(write, intent, run_, key.shard());
    const CellView next = opened.write(out_, patch_, head, write, record, expire_at_ms);
    store_head(key, opened.pages().all, head, next);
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

/// The whole cell of the head in `out_`, if it has shrunk enough to leave its pages.
std::optional<std::string> CellKeyspace::whole_if_shrunk(PageSet& pages) const {
    return cell_weight(out_) < run_.cells->cluster().least_kept_paged() ? whole_cell(out_, pages) : std::nullopt;
}

/// Stores the head in `out_`, of which `after` is a view.
void CellKeyspace::store_head(const KeyRef& key, PageSet& pages, const CellView& before,
                              const CellView& after) {
    Record* const old = record(key);
    const std::optional<std::string> whole = whole_if_shrunk(pages);
    run_.pages.store(pages);
    // The head is stored even if a whole cell follows, because its bound says which pages to free.
    cached_record_ = run_.cells->write(run_.batch, key, old, out_, after, &before);
    if (whole)
        cached_record_ =
            run_.cells->write(run_.batch, key, cached_record_, *whole, CellView::of_valid(*whole));
    changed(key);
    note_ready(key.bytes);
}

/// Returns the cell without its collections or paged value, for a write that replaces the value.
std::string_view CellKeyspace::without_collections(std::string_view cell) {
    Cell rest = decode_valid_cell(cell);
    if (read_string_head(rest)) rest.siblings[0].type = ValueType::string;  // it has no layout byte
    rest.collections.clear();
    encode_cell(shown_.emplace_back(), rest);
    return shown_.back();
}

void CellKeyspace::copy(std::string_view from, Keyspace& target, std::string_view to) {
    Value value = *peek(from);
    if (!is_sibling_type(value.type) && names_pages(value.bytes))  // the copy gets new dots
        value.bytes =
            shown_.emplace_back(record_out_of_pages(value.type, value.bytes, *pages(from, value.bytes)));
    else if (value.type != ValueType::string && names_pages(value.bytes))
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
    const CellView next = CellView::of_valid(out_);
    run_.cells->note_merge(key, record(key), &next);
    store_head(key, pages, head, next);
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
        if (!run_.cells->is_only_copy(*run_.topology->ring, at) &&
            has_damaged_pages(run_.store, at.slot, bytes_of(at))) {
            log_warning("A value in slot {} is damaged: it is being restored from the other replicas",
                        at.slot);
            forget(key);
            run_.cells->cluster().unsettle(at.shard());
        }
    }
    run_.pages.cold.read_in_place = read_in_place;
    return cell;
}

}  // namespace torc
