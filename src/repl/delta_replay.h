// Does to a replica's collection what a command has done to the coordinator's.
//
// On the thread of the pages.
#pragma once

#include <string>
#include <string_view>

#include "base/types.h"
#include "types/page_set.h"

namespace torc {

/// `record` names `pages`; `changes`: a delta's, and not trusted. Replaces `out` by the record after them.
/// False when they're malformed or don't fit this collection: what was done to the pages has to be dropped.
bool replay_changes(std::string& out, ValueType type, std::string_view record, PageSet& pages,
                    std::string_view changes);

}  // namespace torc
