// Asks a running Torc or Redis how much memory its search indexes take.
#pragma once

#include "base/result.h"
#include "client/command_pipe.h"

namespace torc {

/// Returns the bytes of one copy of all indexes, which is 0 for a server without search. It selects database
/// 0, and fails while an index is being built.
Result<double> search_memory_of(CommandPipe& pipe);

}  // namespace torc
