#include "commands/cluster/named_primary.h"

#include <algorithm>
#include <vector>

#include "commands/cluster/cluster_map.h"

namespace torc {

const ClusterNode* named_primary(const ClusterPicture& picture, bool has_quorum) {
    if (has_quorum || picture.ranges.empty()) return picture.node(picture.primary);
    // The order is that of control/primary_choice.h.
    std::vector<NodeId> candidates = picture.ranges.front().owners;
    for (const ClusterNode& node : picture.nodes)
        if (node.in_ring) candidates.push_back(node.id);
    // The nodes that this one still reaches have no quorum either.
    std::vector<const ClusterNode*> unreachable;
    int64_t cut_off_ms = 0;
    for (const NodeId id : candidates) {
        const ClusterNode* const node = picture.node(id);
        if (node == nullptr || (!is_gone(*node) && !node->is_unresponsive)) continue;
        unreachable.push_back(node);
        cut_off_ms = std::max(cut_off_ms, node->last_heard_ms);
    }
    // A node that fell silent so long before the others had failed already.
    constexpr int64_t kEarlierFailureMs = 10'000;
    for (const ClusterNode* const node : unreachable)
        if (cut_off_ms - node->last_heard_ms < kEarlierFailureMs) return node;
    return picture.node(picture.primary);
}

bool names_nodes_by_hostname(const Config& config) {
    return config.live.preferred_endpoint() == EndpointType::hostname;
}

}  // namespace torc
