// The cluster's part of INFO and of CLUSTER INFO.
#pragma once

#include <cstdint>
#include <vector>

#include "commands/client_state.h"
#include "commands/cluster/cluster_map.h"
#include "commands/cluster_view.h"
#include "commands/server/info_text.h"

namespace torc {

/// A cluster has no replication stream, so INFO shows one offset for all nodes. Not 0: Lettuce takes such a
/// replica for empty, and doesn't read from it.
inline constexpr int64_t kClusterReplicationOffset = 1;

/// The port on which the node gives this view.
inline uint16_t port_in_view(const ClusterNode& node, PortView view) {
    const bool is_second = view == PortView::cluster_node && node.cluster_client_port != 0;
    return is_second ? node.cluster_client_port : node.client.port;
}

/// The other live owners of this node's shards: what others call its replicas.
std::vector<const ClusterNode*> replicas_in(const ClusterPicture& picture);
/// INFO's connected_slaves and its slaveN lines: the other live owners of this node's shards. Null: none.
void write_replicas(const ClusterView* view, PortView port_view, int64_t now_ms, InfoText& out);

/// The fields that Redis' CLUSTER INFO has.
void write_cluster_state(const ClusterMap& map, bool has_quorum, const ClusterFigures& figures, InfoText& out);

/// Ours: members, ring, hints, repair, versions, requests by level.
void write_cluster_figures(const ClusterPicture& picture, const ClusterFigures& figures, int64_t now_ms,
                           InfoText& out);

/// Writes sums over all groups, and the line of a ring's only group. Writes nothing if there is no group.
void write_linearizable_section(const ConsensusFigures& figures, InfoText& out);
/// Writes one line for each group, and nothing if there is none.
void write_groups_section(const ConsensusFigures& figures, InfoText& out);

}  // namespace torc
