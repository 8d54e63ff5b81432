// While the ring moves a shard, a read may show a write that was never acknowledged, and that only a majority
// of the present replicas has. After the move, a quorum of the next replicas must not miss it
// (docs/internals/membership.md).
//
// Thread rule: any thread.
#pragma once

#include "keyspace/cluster_state/shard_plan.h"

namespace torc {

/// True if every read quorum of the next replicas includes one that `answered` counts. Also true at level
/// `one`, and if too few replicas stay for that, since every read would then depend on the new ones.
bool overlaps_next_quorums(const ShardPlan& plan, Consistency level, const Quorum& answered);

}  // namespace torc
