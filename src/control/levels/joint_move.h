// Decides when the consensus groups allow the next step of a move. A move of linearizable keys has three:
//
//   begin    the coming owners get the groups' entries, but don't vote
//   joint    once they are in sync; a majority of the present owners and one of the next are now needed
//   finish   once each group has committed an entry under the joint ring
//
// A group whose set of owners stays as it is has nothing to prove.
//
// A shard is *stranded* while its only copy is damaged. A new replica would take the lost keys for absent, so
// the shard's move is aborted, and its owner lets no node join.
//
// Thread rule: the control thread.
#pragma once

#include <cstdint>
#include <string>

#include "cluster/ring/ring.h"
#include "control/levels/level_host.h"
#include "keyspace/cluster_state/cluster_core.h"

namespace torc {

/// The groups whose set of owners the ring's move changes (as in groups_where()).
ShardSet moving_groups(const RingTable& ring);

/// Those of `candidates` that this node leads, and that are ready for the move's next step.
ShardSet groups_ready_to_move(const LevelHost& host, const RingTable& ring, const ShardSet& candidates);

/// Names a stranded shard of this node, for messages; empty if there is none. While the ring has a move, only
/// the shards that move count.
std::string obstacle_to_moving(const ClusterCore& cluster, int64_t monotonic_ms);

}  // namespace torc
