// Decides when a node takes the place of the member whose address it has, as after the loss of a disk.
//
// An ordinary replace step does it, so a majority agrees, and the new copies count only once they are
// complete. The live replicas of the member's shards must be in sync first. They must be all the others or a
// majority, so that they have every write that a quorum has acknowledged.
//
// Thread rule: the control thread, except can_replace_members().
#pragma once

#include <string>
#include <vector>

#include "keyspace/cluster_state/cluster_core.h"

namespace torc {

struct ControlState;

/// True if the ring has the votes and the copies to refill any one member from the others.
bool can_replace_members(const RingTable& ring, const KeyPlacement& placement);

/// True if both have one bus address, and don't announce different host names.
bool have_same_address(const MemberFacts& one, const MemberFacts& other);

/// Returns the member of the ring whose place `node` should take, or 0. That member has the node's address,
/// or is unreachable and alone has its host name.
NodeId predecessor_of(const MemberFacts& node, const ControlState& state, const ClusterCore& cluster);

/// Says why that member can't be replaced yet; empty if it can.
std::string obstacle_to_succession(NodeId predecessor, const ControlState& state, const ClusterCore& cluster);

/// Returns the non-members that are down, and whose address or host name a live member has.
std::vector<NodeId> succeeded_nodes(const ControlState& state);

}  // namespace torc
