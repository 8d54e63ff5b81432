// A write that changes one element of a small collection (types/single_change.h): one dot is spliced into the
// bytes of the others. A sound collection stays sound by such an edit. So a replica that has the previous
// version repeats the edit, and needn't validate every element.
//
// Pure functions of bytes; thread-safe. No cell here is a head.
#pragma once

#include <string>
#include <string_view>

#include "repl/collection/collected_cell.h"
#include "types/single_change.h"

namespace torc {

/// Replaces `out` by the cell that follows `old`, with its local flag and the collection that
/// write_collection() would make. `change` has made `record`; `intent` applies to the element that
/// comes. False when something stands beside the record, the writer is new, or a writer's latest dot
/// goes.
bool edit_single(std::string& out, const CollectedCell& old, const NextWrite& write,
                 const SingleChange& change, std::string_view record, Intent intent);

/// True only if `next`, a peer's, is sound. False says nothing about it.
bool follows_by_single_edit(const CollectedCell& sound, const CollectedCell& next);

}  // namespace torc
