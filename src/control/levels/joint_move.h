// When the consensus groups let a move take its next step. A move of linearizable keys has three:
//
//   begin    the coming owners get the groups' entries, but don't vote
//   joint    once they are in sync; a majority of the present owners and one of the next are now needed
//   finish   once each group has committed an entry under the joint ring
//
// A group whose set of owners stays as it is has nothing to prove.
//
// Thread rule: the control thread.
#pragma once

#include "cluster/ring/ring.h"
#include "control/levels/level_host.h"

namespace torc {

/// The groups whose set of owners the ring's move changes (as in group_survey.h).
ShardSet moving_groups(const RingTable& ring);

/// Those of `candidates` that this node leads, and that are ready for the move's next step.
ShardSet groups_ready_to_move(const LevelHost& host, const RingTable& ring, const ShardSet& candidates);

}  // namespace torc
