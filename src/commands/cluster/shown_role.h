// The role that ROLE, INFO and HELLO report on a cluster node.
//
// Sentinel clients check the role of the node that they were sent to, and drop the connection unless it is
// the one they asked for. So the nodes that the Sentinel lists as replicas call themselves replicas. They
// accept writes all the same.
//
// On `cluster-client-port` the role is that in CLUSTER NODES, since StackExchange.Redis reads INFO too.
#pragma once

#include <optional>

#include "commands/client_state.h"
#include "commands/following.h"
#include "commands/node_view.h"

namespace torc {

/// The primary that this node shows itself as a replica of. Its link is down while this node reaches no
/// quorum. Nothing for the primary, without a cluster, during REPLICAOF, and on the usual port of a node
/// without a `sentinel-port`.
std::optional<FollowFacts> shown_primary(NodeView& node, PortView view);

}  // namespace torc
