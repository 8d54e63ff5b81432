// While the ring moves a shard, a read may show a write that was never acknowledged, and that only a majority
// of the present replicas has. After the move, a quorum of the next replicas must not miss it. The move may
// also have ended while this node was cut off, which only a sloppy quorum may ignore
// (docs/internals/membership.md).
//
// Thread rule: any thread.
#pragma once

#include <string_view>

#include "keyspace/cluster_state/shard_plan.h"

namespace torc {

/// True if every read quorum of the next replicas includes one that `answered` counts. Also true at level
/// `one`. With `sloppy`, it is true as well if a quorum of them is new and declared down: those catch up
/// again before the move can finish.
bool overlaps_next_quorums(const ShardPlan& plan, Consistency level, bool sloppy, const Quorum& answered);

/// For a key whose only replica is this node. True if a next replica must confirm a read of `cell`, which is
/// empty for an absent key. With `sloppy`, writes up to Topology::before_move need no confirmation, because
/// the move itself copies them.
bool next_owner_must_confirm(const ShardPlan& plan, Consistency level, bool sloppy, std::string_view cell,
                             Stamp before_move);

}  // namespace torc
