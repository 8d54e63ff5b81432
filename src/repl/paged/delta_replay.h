// Repeats a command's changes on a replica's collection.
//
// Thread rule: the thread of the pages.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "base/types.h"
#include "repl/cell/cell_delta.h"
#include "types/common/page_set.h"

namespace torc {

/// The most deltas that are applied together. More would save little, and change more pages than a thread
/// keeps room for.
inline constexpr size_t kLongestDeltaRun = 16;

/// `record` names `pages`. Replaces `out` by the record after the deltas. Returns false if their changes are
/// malformed or don't fit this collection; the pages' changes must then be dropped.
bool replay_changes(std::string& out, ValueType type, std::string_view record, PageSet& pages,
                    std::span<const CellDelta> deltas);

/// Hints (PageSet::prefetch) at the page of an element of a hash, a set or a sorted set.
void prefetch_element(ValueType type, std::string_view record, PageSet& pages, std::string_view name);

}  // namespace torc
