// Tells an operator at once that a step of the ring would take a majority away. The control plane checks
// again when it proposes the step, and when it finishes its move.
#pragma once

#include <string>

#include "cluster/paxos/majority_loss.h"
#include "commands/cluster_view.h"

namespace torc {

/// The picture must outlive the result. `newcomer` is a planned node, which counts as up.
PresenceOf presence_in(const ClusterPicture& picture, NodeId newcomer = 0);

/// A clause that says why the members that are down forbid the step from `ring` to `next`; empty if they
/// don't.
std::string obstacle_of_absence(const RingState& ring, const RingState& next, const PresenceOf& presence);

/// The same for draining a member, as it would be after any move that is under way.
std::string obstacle_to_drain(RingState ring, NodeId leaver, const PresenceOf& presence);

}  // namespace torc
