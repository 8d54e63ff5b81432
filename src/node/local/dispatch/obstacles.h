// The reasons why a command that has passed its checks can't run yet. end_attempt() handles all of them.
//
// Thread rule: the worker's thread.
#pragma once

#include <cstdint>
#include <string_view>

#include "node/local/dispatch/dispatch.h"

namespace torc {

/// With any but `none`, the command has changed no key, or its changes were rolled back.
enum class Obstacle : uint8_t {
    none,
    lock,     // another thread holds the shard HeldLocks::blocked_by()
    disk,     // the client's ColdFetch lists what must be read
    damage,   // the other replicas must repair this node's copy
    route,    // the command must be routed again
    paused,   // the step that met the obstacle has paused the client
    refused,  // the error reply is written, and the command doesn't run again
};

/// Gives up the command's locks, its linearizable entry and the fetched records that it no longer needs, and
/// pauses the client until the obstacle is gone.
[[gnu::cold]] Outcome end_attempt(WorkerCore& worker, ClientCore& client, const Prepared& command,
                                  Obstacle obstacle);
/// Replies with the error, and returns Obstacle::refused.
Obstacle refuse_attempt(WorkerCore& worker, ClientCore& client, const Prepared& command,
                        std::string_view error);
/// Pauses the client until the lock that the worker has just failed to take is free.
void park_client(WorkerCore& worker, ClientCore& client);

}  // namespace torc
