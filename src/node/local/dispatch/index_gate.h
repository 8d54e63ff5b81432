// Refuses the writes that would add to search indexes which have used up their share of memory.
#pragma once

#include <string>

#include "node/local/dispatch/gates.h"

namespace torc {

/// Call it only while Indexer::is_full(). A script that declares a covered key runs as if memory were full.
bool spares_full_indexes(const GateInput& in, std::string& why);

}  // namespace torc
