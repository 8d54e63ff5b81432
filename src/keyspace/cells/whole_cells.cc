#include "keyspace/cells/whole_cells.h"

#include <vector>

#include "bus/bus_message.h"
#include "keyspace/cells/internal_commands.h"
#include "keyspace/cells/locked_cell.h"
#include "keyspace/cells/merge_guard.h"
#include "keyspace/load_in_place.h"
#include "repl/paged/paged_cell.h"

namespace torc {
namespace {

/// A cell as it is at one moment.
class CopiedCell {
  public:
    CopiedCell(Store& store, SlotId slot, std::string_view cell) : cell_(cell) {
        const PageOwner owner = page_owner(ValueType::cell, cell).value_or(PageOwner{});
        pages_.reserve(owner.bound);
        for (PageNumber number = 0; number < owner.bound; ++number) {
            const PageName name(owner.collection, number);
            pages_.push_back(copy_of_value(store, pages_of(0), name.ref(slot, store.hash_seed())));
        }
    }

    std::string whole() const {
        auto whole =
            is_paged_cell(cell_) ? whole_cell(cell_, PageViews(pages_.begin(), pages_.end())) : cell_;
        if (!whole) throw PageIsDamaged{};
        return *std::move(whole);
    }

  private:
    std::string cell_;
    std::vector<std::optional<std::string>> pages_;
};

/// Returns nothing if this copy already has all of the incoming cell.
std::optional<PagedJoin> joined_with(CellStore& cells, LockedCell& locked, const WholeCell& incoming) {
    const std::string_view mine = locked.bytes();
    const ClusterCore& cluster = cells.cluster();
    PagedJoin joined;
    std::optional<Merged> merged;
    if (is_paged_cell(mine)) merged = merge_by_contexts(joined.cell, mine, CellView::of_valid(incoming.cell));
    if (!merged && is_heavy_collection(mine, cluster.most_light_weight()))
        return join_into_pages(mine, locked.pages_of_head(mine), incoming.cell,
                               {incoming.max_siblings, cluster.least_kept_paged()});
    if (!merged)
        merged = merge_cells(joined.cell, CopiedCell(cells.store(), locked.key().slot, mine).whole(),
                             incoming.cell, incoming.max_siblings, &joined.dropped);
    if (merged == Merged::unchanged) return std::nullopt;
    return joined;
}

}  // namespace

Result<std::string> read_missing(CellStore cells, std::string_view key, const MissingTerms& terms) {
    return unless_damaged([&]() -> Result<std::string> {
        std::optional<LockedCell> locked(std::in_place, cells, key, 0);
        const std::string_view cell = locked->bytes();
        const DeltaBacklog& deltas = cells.cluster().deltas;
        std::string changes;
        if (cell.empty() || (terms.digest != 0 && deltas.append_since(changes, locked->key().shard(), key,
                                                                      terms.digest, cell_digest(cell))))
            return changes;
        if (is_heavy_collection(cell, terms.most_weight.value_or(cells.cluster().most_light_weight()))) {
            append_change(changes, key, cell);
            return changes;
        }
        const CopiedCell copied(cells.store(), locked->key().slot, cell);
        locked.reset();
        append_change(changes, key, copied.whole());
        ClusterCounters::add(cells.cluster().counters.patches_unlike);
        return changes;
    });
}

Result<void> join_whole(CellStore cells, WatchTable& watches, const WholeCell& incoming,
                        const std::function<void()>& on_stored) {
    if (const std::string_view refusal = cell_refusal(CellView::parse(incoming.cell), incoming.now_ms);
        !refusal.empty())
        return fail(ErrorKind::refused, std::string(refusal));
    bool is_left_whole = false;
    cells.page_later = [&](std::string_view) { is_left_whole = true; };
    return unless_damaged([&]() -> Result<void> {
        LockedCell locked(cells, incoming.key, incoming.now_ms);
        if (MergeGuard(cells.cluster()).refuses(incoming.key))
            return fail(ErrorKind::refused, std::string(kLinearizableIsNotMerged));
        if (const auto joined = joined_with(cells, locked, incoming)) locked.store(*joined, watches);
        if (!is_left_whole) return {};
        locked.commit();
        on_stored();
        locked.move_to_pages();
        return {};
    });
}

void merge_large_deltas(CellStore cells, WatchTable& watches, std::string_view changes, int64_t now_ms) {
    (void)unless_damaged([&]() -> Result<void> {
        std::optional<Change> change = next_change(changes);
        LockedCell locked(cells, change->key, now_ms);
        if (MergeGuard(cells.cluster()).refuses(change->key)) return {};
        try {
            for (; change && change_refusal(change->cell, now_ms).empty(); change = next_change(changes))
                locked.merge_delta(change->cell, watches);
        } catch (const PageIsCold&) {
            return fail(ErrorKind::busy, "a page must be fetched without the lock");  // Invariant 7
        }
        return {};
    });
}

void page_whole(CellStore cells, std::string_view key, int64_t now_ms) {
    (void)unless_damaged([&]() -> Result<void> {
        LockedCell(cells, key, now_ms).move_to_pages();
        return {};
    });
}

}  // namespace torc
