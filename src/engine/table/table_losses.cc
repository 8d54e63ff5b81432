#include "engine/table/table_losses.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "engine/table/table_index.h"

namespace torc {

bool is_in_ranges(std::span<const TableRange> ranges, const TablePoint& point) {
    const auto found = std::ranges::lower_bound(ranges, point, {}, &TableRange::last);
    return found != ranges.end() && found->contains(point);
}

bool TableLosses::Filter::passes(const TablePoint& point) const {
    return span.contains(point) &&
           TableIndex::passes(bits, TableIndex::filter_key(point.space, table_position(point.position)));
}

bool TableLosses::may_include(const TablePoint& point) const {
    if (std::ranges::binary_search(replaced, point)) return false;
    return std::ranges::any_of(filters, [&](const Filter& filter) { return filter.passes(point); }) ||
           std::ranges::none_of(filters, [&](const Filter& filter) { return filter.span.contains(point); });
}

void TableLosses::add_block(const TableRange& block, std::string filter_bits) {
    Filter added{block, std::move(filter_bits)};
    std::erase_if(replaced, [&](const TablePoint& point) { return added.passes(point); });
    if (!filters.empty() && !added.bits.empty() && filters.back().bits == added.bits &&
        filters.back().span.last < block.first)
        filters.back().span.last = block.last;
    else
        filters.push_back(std::move(added));
}

void TableLosses::add_replaced(std::span<const TablePoint> points, std::span<const TableRange> damage) {
    std::vector<TablePoint> added;
    std::ranges::copy_if(points, std::back_inserter(added), [&](const TablePoint& point) {
        return is_in_ranges(damage, point) && may_include(point);
    });
    std::erase_if(replaced, [&](const TablePoint& point) { return !is_in_ranges(damage, point); });
    replaced.insert(replaced.end(), added.begin(), added.end());
    std::ranges::sort(replaced);
    std::erase_if(filters, [&](const Filter& filter) {
        return std::ranges::none_of(damage,
                                    [&](const TableRange& range) { return range.overlaps(filter.span); });
    });
}

size_t TableLosses::memory_bytes() const {
    size_t bytes = replaced.size() * sizeof(TablePoint);
    for (const Filter& filter : filters) bytes += sizeof(Filter) + filter.bits.size();
    return bytes;
}

}  // namespace torc
