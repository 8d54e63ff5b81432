#include "keyspace/cells/stored_delta.h"

#include <optional>

#include "repl/paged/paged_cell.h"

namespace torc {

bool store_delta(const DeltaTarget& target, const KeyRef& key, std::string_view delta) {
    const auto& [cells, batch, overlay, head, now_ms] = target;
    const CellDelta parsed = *read_delta(delta);
    Record* record = cells.store().lookup(0, key).record;
    if (record == nullptr || fit_of(parsed, CellView::of_valid(record->value())) != DeltaFit::next)
        return false;
    if (!is_paged_cell(record->value())) record = cells.force_into_pages(batch, key, record);
    const auto owner = page_owner(ValueType::cell, record->value());
    if (!owner) return false;
    PageSet& pages = overlay.open(0, key.slot, owner->collection);
    if (!apply_deltas(head, CellView::of_valid(record->value()), pages, {&parsed, 1})) throw PageIsDamaged{};
    std::optional<std::string> whole;
    if (cell_weight(head) < cells.cluster().least_kept_paged()) whole = whole_cell(head, pages);
    overlay.store();
    // The head is stored even on the way to a whole cell: its bound says which pages are to be freed.
    record = cells.replace(batch, key, record, head, CellView::of_valid(head));
    if (whole) cells.replace(batch, key, record, *whole, CellView::of_valid(*whole));
    cells.note_delta(key, delta);
    cells.cluster().stamps.observe(parsed.dot.stamp, now_ms + StampClock::kObserveAheadMs);
    return true;
}

}  // namespace torc
