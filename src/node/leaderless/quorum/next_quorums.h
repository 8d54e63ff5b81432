// While the ring moves a shard, a read may show a write that was never acknowledged, and that only a majority
// of the present replicas has. After the move, a quorum of the next replicas must not miss it
// (docs/internals/membership.md).
//
// Thread rule: any thread.
#pragma once

#include <string_view>

#include "keyspace/cluster_state/shard_plan.h"

namespace torc {

/// True if every read quorum of the next replicas includes one that `answered` counts. Also true at level
/// `one`, and if a quorum of them is new and declared down: those catch up again before the move can finish.
bool overlaps_next_quorums(const ShardPlan& plan, Consistency level, const Quorum& answered);

/// For a key whose only replica is this node. True if a next replica must confirm a read of `cell`, which is
/// empty for an absent key. The move itself copies the writes up to Topology::before_move.
bool next_owner_must_confirm(const ShardPlan& plan, Consistency level, std::string_view cell,
                             Stamp before_move);

}  // namespace torc
