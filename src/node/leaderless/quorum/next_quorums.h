// While the ring moves a shard, a read may show a write that was never acknowledged, and that only a majority
// of the present replicas has. After the move, a quorum of the next replicas must not miss it
// (docs/internals/membership.md).
//
// Thread rule: any thread.
#pragma once

#include "keyspace/cluster_state/shard_plan.h"

namespace torc {

/// True if every read quorum of the next replicas includes one that `answered` counts. Also true at level
/// `one`, and if a quorum of them is new and declared down: those catch up again before the move can finish.
bool overlaps_next_quorums(const ShardPlan& plan, Consistency level, const Quorum& answered);

/// True if this node is the only replica, and no next replica has to confirm its reads.
bool reads_only_own_copy(const ShardPlan& plan, Consistency level);

}  // namespace torc
