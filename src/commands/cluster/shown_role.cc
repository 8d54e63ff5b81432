#include "commands/cluster/shown_role.h"

#include "commands/cluster/cluster_info.h"
#include "commands/cluster/named_primary.h"
#include "commands/cluster/quorum_reach.h"

namespace torc {

std::optional<FollowFacts> shown_primary(NodeView& node, PortView view) {
    if (node.cluster() == nullptr || node.config().text("sentinel-port") == "0") return std::nullopt;
    if (node.following().facts().follows()) return std::nullopt;
    const ClusterPicture picture = node.cluster()->picture();
    const bool has_quorum = reaches_quorum(picture, node.config().live);
    if (has_quorum && picture.may_be_named_primary) return std::nullopt;
    const ClusterNode* const primary = named_primary(picture, has_quorum);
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
