// Does to a replica's collection what a command has done to the coordinator's.
//
// On the thread of the pages.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "base/types.h"
#include "repl/cell/cell_delta.h"
#include "types/common/page_set.h"

namespace torc {

/// Deltas that are applied together. More would save little, and change more pages than a thread keeps room
/// for.
inline constexpr size_t kLongestDeltaRun = 16;

/// `record` names `pages`; the deltas' changes are not trusted. Replaces `out` by the record after them.
/// False when they're malformed or don't fit this collection: what was done to the pages has to be dropped.
bool replay_changes(std::string& out, ValueType type, std::string_view record, PageSet& pages,
                    std::span<const CellDelta> deltas);

/// Hints (PageSet::prefetch) at the page of an element of a hash, a set or a sorted set.
void prefetch_element(ValueType type, std::string_view record, PageSet& pages, std::string_view name);

}  // namespace torc
