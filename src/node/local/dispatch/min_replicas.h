// Whether min-replicas-to-write forbids a write. A single server counts the replicas that follow it. A
// cluster counts, for each key, the nodes that hold it and could store the write, less one for the primary.
// As in Redis, this looks ahead and confirms nothing: how many copies a reply waits for is another setting.
//
// Thread rule: the worker's thread.
#pragma once

#include "node/local/dispatch/gates.h"

namespace torc {

/// For a command that writes, or the EXEC of a transaction that does. Without keys, all keys count.
bool command_lacks_replicas(const GateInput& in);
/// For the script that the worker is about to run.
bool script_lacks_replicas(const WorkerCore& worker);

}  // namespace torc
