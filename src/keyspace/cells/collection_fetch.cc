#include "keyspace/cells/collection_fetch.h"

#include <algorithm>
#include <utility>

#include "cluster/wire/slots.h"
#include "keyspace/cells/merge_guard.h"
#include "keyspace/load_in_place.h"
#include "keyspace/page_snapshots.h"

namespace torc {
namespace {

enum class FetchQuestion : uint8_t { open, ranges, pages };

constexpr unsigned kMaxFetchTries = 4;

std::string question_about(FetchQuestion what, uint64_t snapshot) {
    std::string question(1, static_cast<char>(what));
    append_le(question, snapshot);
    return question;
}

auto refuse_fetch() {
    return fail(ErrorKind::refused, "the collection can't be fetched now");
}

/// Sends no page until all are checked, because the receiver stores them without a check.
FetchAnswer answer_pages(PageSnapshot& snapshot, StoredPages& pages, PageNumber next, uint64_t step_bytes) {
    if (!snapshot.check.is_done()) snapshot.check.step(snapshot.head, pages, 2 * step_bytes);
    if (!snapshot.check.is_done()) return {};
    std::string bytes;
    for (; next < snapshot.owner().bound && bytes.size() < step_bytes; ++next) {
        const PageCopy page = pages.copy(next);
        if (page.state == PageCopy::State::damaged) throw PageIsDamaged{};
        bytes += static_cast<char>(page.state == PageCopy::State::found);
        if (page.state == PageCopy::State::found) append_text(bytes, page.bytes);
    }
    return {std::move(bytes), next >= snapshot.owner().bound};
}

std::string released_head(CellStore& cells, const LockedCell& mine) {
    const std::string_view head = mine.bytes();
    if (CellView::of_valid(head).type() != ValueType::stream) return std::string(head);
    const uint64_t collection = page_owner(ValueType::cell, head)->collection;
    StoredPages pages(cells.store(), mine.key().slot, collection);
    // Read-only pages don't know their collection's number.
    return renamed_head(PagedAtoms(head, pages).released_head(), collection);
}

Result<std::string> answer_locked(CellStore& cells, const LockedCell& mine, ByteReader from, int64_t now_ms) {
    if (!is_heavy_collection(mine.bytes(), 0)) return refuse_fetch();
    ClusterCore& cluster = cells.cluster();
    const ShardId shard = mine.key().shard();
    const auto what = static_cast<FetchQuestion>(from.fixed<uint8_t>());
    if (what == FetchQuestion::open) {
        const bool knows_paged_groups = from.fixed<uint8_t>() != 0;
        const std::string head = knows_paged_groups ? std::string(mine.bytes()) : released_head(cells, mine);
        std::string answer;
        append_le(answer, cluster.snapshots->open(shard, head, now_ms).number);
        append_replicated(answer, head);
        return answer;
    }
    // The snapshot isn't told when the key's former pages are freed.
    const uint64_t collection = page_owner(ValueType::cell, mine.bytes())->collection;
    PageSnapshot* const snapshot = cluster.snapshots->find(shard, from.fixed<uint64_t>());
    if (snapshot == nullptr || snapshot->owner().collection != collection) return refuse_fetch();
    snapshot->used_ms = now_ms;
    StoredPages pages(cells.store(), mine.key().slot, collection, &snapshot->earlier);
    std::optional<FetchAnswer> answer;
    if (what == FetchQuestion::ranges) {
        PagedAtoms atoms(snapshot->head, pages);
        answer = answer_ranges(atoms, from.bytes(from.left()), fetch_step_bytes(cluster));
    } else if (what == FetchQuestion::pages) {
        answer = answer_pages(*snapshot, pages, from.fixed<PageNumber>(), fetch_step_bytes(cluster));
        if (answer->is_last) ClusterCounters::add(cluster.counters.patches_unlike);
    }
    if (!answer) return refuse_fetch();
    if (answer->is_last) cluster.snapshots->close(cells.store(), shard, *snapshot);
    return std::move(answer->bytes);
}

}  // namespace

uint64_t fetch_step_bytes(const ClusterCore& cluster) {
    return std::max<uint64_t>(cluster.most_light_weight(), 512);
}

std::string snapshot_question() {
    return {static_cast<char>(FetchQuestion::open), '\1'};
}

std::string ranges_question(uint64_t snapshot, std::string_view ranges) {
    return question_about(FetchQuestion::ranges, snapshot).append(ranges);
}

std::string pages_question(uint64_t snapshot, PageNumber first) {
    std::string question = question_about(FetchQuestion::pages, snapshot);
    append_le(question, first);
    return question;
}

Result<std::string> answer_fetch(CellStore cells, std::string_view key, std::string_view question,
                                 int64_t now_ms) {
    return unless_damaged(
        [&] { return answer_locked(cells, LockedCell(cells, key, now_ms), ByteReader(question), now_ms); });
}

CollectionFetch::CollectionFetch(CellStore cells, WatchTable& watches, std::string_view key,
                                 std::string_view wanted, size_t max_siblings)
    : cells_(std::move(cells)),
      watches_(watches),
      key_(key),
      wanted_(wanted),
      limits_{max_siblings, cells_.cluster().least_kept_paged()} {}

Result<std::string> CollectionFetch::step(std::optional<std::string_view> answer, int64_t now_ms) {
    return unless_damaged([&]() -> Result<std::string> {
        LockedCell mine(cells_, key_, now_ms);
        if (MergeGuard(cells_.cluster()).refuses(key_)) return refuse_fetch();
        std::string unused;
        if (!mine.bytes().empty() &&
            merge_by_contexts(unused, mine.bytes(), CellView::of_valid(wanted_)) == Merged::unchanged)
            return {};
        // A stream's groups may be too large for the answer of an older release.
        if (!answer) return comparison_ && tries_ > 1 ? copy_instead() : begin_again();
        if (comparison_) return compare(mine, answer);
        return copied_ ? copy(mine, *answer) : opened(mine, *answer, now_ms);
    });
}

void CollectionFetch::abandon() {
    if (copied_) cells_.store().free_unnamed_pages(0, key_slot(key_), *std::exchange(copied_, std::nullopt));
}

Result<std::string> CollectionFetch::begin_again() {
    abandon();
    comparison_.reset();
    if (++tries_ > kMaxFetchTries) return refuse_fetch();
    return snapshot_question();
}

Result<std::string> CollectionFetch::copy_instead() {
    must_copy_ = true;
    return begin_again();
}

bool CollectionFetch::is_comparable(std::string_view mine) {
    return is_heavy_collection(mine, cells_.cluster().most_light_weight()) &&
           CellView::of_valid(mine).type() == CellView::of_valid(theirs_).type();
}

Result<std::string> CollectionFetch::opened(LockedCell& mine, std::string_view answer, int64_t now_ms) {
    ByteReader from(answer);
    snapshot_ = from.fixed<uint64_t>();
    theirs_ = from.bytes(from.left());
    if (!is_heavy_collection(theirs_, 0) || !has_all_of(theirs_, wanted_) ||
        !StampClock::acceptable(CellView::of_valid(theirs_).newest(), now_ms))
        return refuse_fetch();
    if (!std::exchange(must_copy_, false) && is_comparable(mine.bytes())) {
        comparison_.emplace(mine.bytes(), theirs_, fetch_step_bytes(cells_.cluster()));
        return compare(mine, std::nullopt);
    }
    next_page_ = 0;
    copied_ = PageOwner{cells_.new_collection(), page_owner(ValueType::cell, theirs_)->bound};
    cells_.store().mark_unnamed_pages(mine.batch(), 0, mine.key().slot, *copied_);
    return copy(mine, {});
}

Result<std::string> CollectionFetch::compare(LockedCell& mine, std::optional<std::string_view> answer) {
    const std::string_view head = mine.bytes();
    if (!comparison_->holds_for(head)) return begin_again();
    StoredPages pages(cells_.store(), mine.key().slot, page_owner(ValueType::cell, head)->collection);
    PagedAtoms atoms(head, pages);
    if (answer && !comparison_->take(atoms, *answer)) return copy_instead();  // the peer checks its pages
    // The difference waits in memory, and is merged in one hold of the lock. The limit must allow for the
    // writes during a copy, or a busy key would be copied for ever.
    const CopyDifference difference = comparison_->difference();
    const uint64_t step_bytes = fetch_step_bytes(cells_.cluster());
    const uint64_t limit = std::clamp(cell_weight(theirs_) / 2, 16 * step_bytes, 1024 * step_bytes);
    const bool is_behind = has_all_of(theirs_, head) && !has_all_of(head, theirs_);
    if (is_behind && difference.added.size() + difference.removed.size() > limit) return copy_instead();
    if (!comparison_->is_done()) return ranges_question(snapshot_, comparison_->ask(atoms));
    const PagedJoin joined = join_difference(head, mine.pages_of_head(head), difference, limits_);
    // The peer's next deltas fit only its exact cell, and the cap on siblings may have left a different one
    // here.
    if (is_behind && CellView::of_valid(joined.cell).digest() != CellView::of_valid(theirs_).digest())
        return copy_instead();
    mine.store(joined, watches_);
    return {};
}

Result<std::string> CollectionFetch::copy(LockedCell& mine, std::string_view answer) {
    Store& store = cells_.store();
    ByteReader from(answer);
    for (; from.left() != 0 && next_page_ < copied_->bound; ++next_page_) {
        if (from.fixed<uint8_t>() == 0) continue;
        const PageName name(copied_->collection, next_page_);
        store.put(mine.batch(), pages_of(0), name.ref(mine.key().slot, store.hash_seed()), nullptr, kPageType,
                  from.text(), kNoExpiry);
    }
    if (!from.ok() || from.left() != 0) return refuse_fetch();
    if (next_page_ == copied_->bound) return take_copy(mine);
    return pages_question(snapshot_, next_page_);
}

Result<std::string> CollectionFetch::take_copy(LockedCell& mine) {
    Store& store = cells_.store();
    const std::string_view cell = mine.bytes();
    mine.commit();  // the overlay assumes that pages are logged
    PagedJoin joined{renamed_head(theirs_, copied_->collection)};
    if (!has_all_of(theirs_, cell) || has_all_of(cell, theirs_)) {
        if (is_comparable(cell)) return begin_again();
        const auto whole =
            is_paged_cell(cell) ? whole_cell(cell, mine.pages_of_head(cell)) : std::string(cell);
        if (!whole) throw PageIsDamaged{};
        joined = join_into_pages(joined.cell, mine.pages_of_head(joined.cell), *whole, limits_);
    }
    set_own_flag(joined.cell, has_own_flag(cell));
    if (is_paged_cell(joined.cell)) {
        const PageName name(copied_->collection, PageName::kCondemned);
        const KeyRef mark = name.ref(mine.key().slot, store.hash_seed());
        load_in_place(store, pages_of(0), mark);
        Record* const record = store.lookup(pages_of(0), mark).record;
        if (record == nullptr) return refuse_fetch();
        store.erase(mine.batch(), pages_of(0), mark, record, Store::Removal::deleted);
        copied_.reset();
    }
    mine.store(joined, watches_);
    return {};
}

}  // namespace torc
