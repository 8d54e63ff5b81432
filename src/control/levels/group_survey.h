// Goes through this node's consensus groups. A set of groups is given as the set of their shards, so the
// group of all shards is the full set.
//
// Thread rule: as LevelHost's.
#pragma once

#include <functional>

#include "cluster/ring/ring.h"
#include "control/levels/level_host.h"

namespace torc {

/// `shard` is one of the group's shards.
using GroupCondition = std::function<bool(ShardId shard, const GroupSight& group)>;

/// The ring's groups among `candidates` that pass the test.
ShardSet groups_where(const LevelHost& host, const RingTable& ring, const ShardSet& candidates,
                      const GroupCondition& test);

}  // namespace torc
