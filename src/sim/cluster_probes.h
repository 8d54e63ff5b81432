// Checks and settings that trials apply to all machines of a simulated cluster.
#pragma once

#include <string>
#include <vector>

#include "keyspace/cluster_state/cluster_core.h"
#include "sim/sim_cluster.h"
#include "verify/key_history.h"

namespace torc {

/// Returns the machines that have a process and have not left for good. They may be frozen.
std::vector<unsigned> running_machines(SimCluster& cluster);

/// Compares the Merkle trees of the keys that have this many copies. Describes the first shard whose owners
/// differ, or returns "".
std::string unequal_shards(SimCluster& cluster, Copies copies);

/// Compares the counts and trees of each shard that has a table with those of its cells. Describes the first
/// difference, or returns "". Skips machines with a flipped bit.
std::string miscounted_shards(SimCluster& cluster);

/// Reads these keys from each machine's own copy. Describes the first difference or error, or returns "".
/// Simulated time passes.
std::string unequal_values(SimCluster& cluster, const std::vector<const verify::KeyHistory*>& keys);

/// Writes random keys, some through each machine. Describes the first failure, or returns
/// "". Simulated time passes.
std::string unserved_shards(SimCluster& cluster, const std::string& prefix);

/// Names a machine that has a lock table, or returns "".
std::string remaining_locks(SimCluster& cluster);

/// Lowers each machine's maxmemory, so that a quarter of the values in its memory has to go.
void press_memory(SimCluster& cluster);
/// Removes that limit.
void release_memory(SimCluster& cluster);

}  // namespace torc
