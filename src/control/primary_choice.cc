#include "control/primary_choice.h"

#include "cluster/ring/ring.h"
#include "keyspace/cluster_state/shard_plan.h"

namespace torc {
namespace {

/// This is the fallback for a large ring that has lost all owners of shard 0.
NodeId first_live_member(const Topology& topology, NodeId self) {
    for (const RingMember& member : topology.ring->state().members) {
        const Peer* const peer = topology.peer(member.id);
        if (member.id == self || (peer != nullptr && peer->usable())) return member.id;
    }
    return 0;
}

/// True if every owner ahead of this node is suspected or catching up. Other nodes may then learn a moment
/// before this one that it is the primary.
bool is_next_in_line(const Topology& topology, NodeId self) {
    for (const NodeId owner : topology.ring->owners(0)) {
        if (owner == self) return true;
        const Peer* const peer = topology.peer(owner);
        if (peer != nullptr && peer->liveness == Liveness::alive && !peer->unsettled.test(0)) return false;
    }
    return false;
}

}  // namespace

void PrimaryChoice::fill(ClusterPicture& picture, const Topology& topology, const ClusterCore& cluster,
                         int64_t now_ms) {
    picture.primary = shown_owner(topology, cluster, 0);
    if (picture.primary == 0) picture.primary = first_live_member(topology, cluster.self);
    if (picture.primary == cluster.self || is_next_in_line(topology, cluster.self))
        may_be_named_until_ms_ = now_ms + kGraceMs;
    picture.may_be_named_primary = now_ms < may_be_named_until_ms_;
}

Result<NodeId> next_primary(const ClusterPicture& picture, const RingState& ring) {
    std::string obstacle = "no other node is up and in sync";
    if (picture.ranges.empty()) return fail(ErrorKind::refused, "NOGOODSLAVE No failover: " + obstacle);
    const std::vector<NodeId>& owners = picture.ranges.front().owners;
    const ClusterNode* const first = picture.node(owners.front());
    if (first != nullptr && first->id != picture.primary && first->liveness == Liveness::alive)
        return fail(ErrorKind::busy, "INPROG Failover already in progress");
    for (const NodeId owner : owners) {
        const ClusterNode* const node = picture.node(owner);
        if (owner == picture.primary || node == nullptr) continue;
        if (node->liveness != Liveness::alive || node->unsettled_shards != 0) continue;
        const Result<RingState> next = make_first_owner(ring, owner);
        if (next) return owner;
        obstacle = next.error().message;
    }
    return fail(ErrorKind::refused, "NOGOODSLAVE No failover: " + obstacle);
}

}  // namespace torc
