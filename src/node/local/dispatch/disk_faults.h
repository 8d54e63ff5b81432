// Moves commands away from a node with a faulty disk (docs/internals/disk-faults.md).
//
// Thread rule: the worker's thread.
#pragma once

#include <string_view>

#include "keyspace/cluster_state/disk_state.h"
#include "node/local/clients/client_core.h"
#include "node/local/core/worker_core.h"

namespace torc {

inline constexpr std::string_view kKeyReadFailed = "ERR reading the key from disk failed";
inline constexpr std::string_view kReplicasLackRoom =
    "MISCONF Too many replicas have a full or failing disk. Commands that add data are refused until they "
    "have room again.";

/// True for the encoded error of a command that the disk kept from running.
bool is_disk_error(std::string_view reply);

/// For a command that hasn't run because of that fault. Returns true, and pauses the client, if a replica
/// with a better disk is about to take the shard over. The command is routed again at each tick, for up
/// to 1.5 s.
bool waits_for_better_disk(const WorkerCore& worker, ClientCore& client, ShardId shard, DiskState fault);

/// Has the commands that are blocked on leaderless keys routed again. No write would wake them on a node that
/// doesn't store it.
void reroute_blocked_commands(WorkerCore& worker);

}  // namespace torc
