// The node and the address that a Sentinel port, ROLE and INFO name as the primary.
#pragma once

#include <string>

#include "base/config/config.h"
#include "commands/cluster_view.h"

namespace torc {

/// Returns the picture's primary while this node has a quorum. A node that is cut off takes itself for the
/// primary, so it then returns the node that the other side is most likely to use. Null without a ring.
const ClusterNode* named_primary(const ClusterPicture& picture, bool has_quorum);

/// True if `cluster-preferred-endpoint-type` asks for host names.
bool names_nodes_by_hostname(const Config& config);

/// Falls back to the node's address, because Sentinel clients know no placeholder for a missing name.
inline std::string named_host(const ClusterNode& node, bool by_hostname) {
    return by_hostname && !node.hostname.empty() ? node.hostname : node.client.host;
}

}  // namespace torc
