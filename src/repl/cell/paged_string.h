// The counterpart of paged_cell.h for a string that is changed in parts (types/large_string.h). The string
// keeps a single dot, and concurrent versions are siblings. So it has no history, and a delta's changes are
// `insert`s that overwrite the bytes at an offset.
//
// A module value is kept in the same way. In the head the value is empty, and in the place of a collection
// stands
//
//   [7][digest of the whole cell 8][record of the string]
//
// Thread rule: the thread of the pages, whose exceptions pass through. Each function leaves `cell`
// unspecified.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "repl/cell/cell_delta.h"
#include "repl/versions/cell_codec.h"
#include "types/common/page_set.h"

namespace torc {

struct StringHead {
    uint64_t digest = 0;
    std::string_view record;
};
/// Returns nothing unless the cell is the head of a string.
std::optional<StringHead> read_string_head(const Cell& cell);

/// True if the cell holds exactly one string or module value.
bool can_move_string_to_pages(const Cell& cell);
/// Returns can_move_string_to_pages().
bool move_string_to_pages(std::string& out, Cell& cell, PageSet& pages);
std::string whole_string_cell(Cell& cell, PageSet& pages);
/// The head after the delta, whose dot is in the cell's context and whose changes have made `record`.
void advance_string_head(std::string& out, Cell& cell, std::string_view record, PageSet& pages,
                         const CellDelta& delta);

}  // namespace torc
