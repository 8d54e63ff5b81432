// Makes a command wait while one of its keys is reserved for a blocked client that has been called
// (node/local/clients/key_waits.h). The command then sees the key as it would on a single server, which
// serves that client right after the push.
//
// A reservation lasts a round trip to the client's node, and a queue with idle consumers must take more than
// one push in that time. So only pops and deletions always wait. Other commands wait within their shard's
// WaitBudget. No command waits for more than a second, or into the second half of its request timeout.
//
// Thread rule: the worker's thread.
#pragma once

#include "commands/args.h"

namespace torc {

struct ClientCore;
struct WorkerCore;

/// True for pops and deletions.
bool may_take_elements(const CommandSpec& spec);

/// Returns true if it has paused the client. The command's keys must be locked.
bool pause_for_reserved_keys(WorkerCore& worker, ClientCore& client, const CommandSpec& spec, Args args);

}  // namespace torc
