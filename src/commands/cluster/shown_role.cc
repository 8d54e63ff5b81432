#include "commands/cluster/shown_role.h"

#include <algorithm>

#include "commands/cluster/cluster_info.h"
#include "commands/cluster/cluster_map.h"
#include "commands/cluster/named_primary.h"
#include "commands/cluster/quorum_reach.h"

namespace torc {
namespace {

/// Returns the node that CLUSTER NODES lists this one as a replica of, or null.
const ClusterNode* primary_in_slot_map(const ClusterPicture& picture) {
    // CLUSTER NODES would end that mode, and list this node as a primary.
    if (picture.coordinators == Coordinators::provisional) return nullptr;
    const ClusterMap map(picture);
    const ClusterNode* const primary = map.only_master();
    if (primary == nullptr) return nullptr;
    return std::ranges::count(map.replicas_of(primary->id), picture.self, &ClusterNode::id) != 0 ? primary
                                                                                                 : nullptr;
}

}  // namespace

std::optional<FollowFacts> shown_primary(NodeView& node, PortView view) {
    if (node.cluster() == nullptr) return std::nullopt;
    const bool by_slot_map = view == PortView::cluster_node;
    if (!by_slot_map && node.config().text("sentinel-port") == "0") return std::nullopt;
    if (node.following().facts().follows()) return std::nullopt;
    const ClusterPicture picture = node.cluster()->picture();
    const bool has_quorum = reaches_quorum(picture, node.config().live);
    if (!by_slot_map && has_quorum && picture.may_be_named_primary) return std::nullopt;
    const ClusterNode* const primary =
        by_slot_map ? primary_in_slot_map(picture) : named_primary(picture, has_quorum);
    if (primary == nullptr || primary->id == picture.self) return std::nullopt;
    FollowFacts facts;
    facts.host = named_host(*primary, names_nodes_by_hostname(node.config()));
    facts.port = port_in_view(*primary, view);
    facts.stage = has_quorum ? FollowFacts::Stage::connected : FollowFacts::Stage::connect;
    facts.offset = kClusterReplicationOffset;
    facts.heard_ms = facts.down_since_ms = primary->last_heard_ms;
    return facts;
}

}  // namespace torc
