// Tells which keys of a damaged range may be lost, and which are known to be absent.
//
// A table that inherits a damaged range also inherits the filter that covered it, and notes the keys that
// were written or deleted since. Otherwise every merge would turn the range's absent keys into damaged ones.
//
// Thread rule: values.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "engine/table/table_entry.h"

namespace torc {

struct TableLosses {
    struct Filter {
        TableRange span;   // includes the lost blocks of one part
        std::string bits;  // of that part (table_index.h); empty: every key passes
        bool passes(const TablePoint& point) const;
    };

    /// For a point in a damaged range: false if no entry at that point was lost.
    bool may_include(const TablePoint& point) const;
    /// Adds a block that is lost, with the filter of its part. Call it in the order of the table.
    void add_block(const TableRange& block, std::string filter_bits);
    /// Notes that the keys at these points have newer versions than the lost ones, or were deleted. Drops
    /// whatever lies outside `damage`, which must be in order and disjoint.
    void add_replaced(std::span<const TablePoint> points, std::span<const TableRange> damage);
    size_t memory_bytes() const;

    std::vector<Filter> filters;       // any key may be lost where there is none
    std::vector<TablePoint> replaced;  // in order
};

/// `ranges` in order and disjoint.
bool is_in_ranges(std::span<const TableRange> ranges, const TablePoint& point);

}  // namespace torc
