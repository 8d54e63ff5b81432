#include "control/ring/succession.h"

#include <fmt/format.h>

#include <algorithm>

#include "control/ring/control_state.h"

namespace torc {
namespace {

/// Returns the member of the ring, other than `node`, that has its address, or else the only one with its
/// host name. A Kubernetes pod keeps its name but not its address. Returns 0 if there is none.
NodeId member_in_place_of(const MemberFacts& node, const ControlState& state) {
    std::vector<NodeId> by_name;
    for (const RingMember& member : state.ring().members) {
        const Member* const known = state.membership.find(member.id);
        if (member.id == node.id || member.datacenter != node.datacenter) continue;
        if (known == nullptr && member.id != state.settings.self.id) continue;
        const MemberFacts& facts = known != nullptr ? known->facts : state.membership.self();
        if (have_same_address(facts, node)) return member.id;
        if (!node.hostname.empty() && facts.hostname == node.hostname && facts.bus.port == node.bus.port)
            by_name.push_back(member.id);
    }
    return by_name.size() == 1 ? by_name.front() : 0;
}

/// True if the live replicas of these shards form a majority, and so have every write that a quorum had.
bool can_live_replicas_refill(const ShardSet& shards, const RingTable& ring, const ControlState& state,
                              const KeyPlacement& placement) {
    for (ShardId shard = 0; shard < kShards; ++shard) {
        if (!shards[shard]) continue;
        const auto live_minus_absent = [&](size_t copies) {
            int balance = 0;
            for (const NodeId owner : ring.owners(shard))
                if (ring.rank(owner, shard) < copies) balance += state.is_alive(owner) ? 1 : -1;
            return balance;
        };
        if (live_minus_absent(ring.owners(shard).size()) <= 0) return false;
        // Keys with fewer copies are leaderless, so half of their replicas are enough.
        for (const auto& kind : placement.kinds())
            if (live_minus_absent(kind->copies) < 0) return false;
    }
    return true;
}

}  // namespace

bool can_replace_members(const RingTable& ring, const KeyPlacement& placement) {
    // A consensus group needs a majority of its replicas to admit another one.
    const size_t min_copies = ring.has_levels() ? 3 : 2;
    return ring.state().members.size() >= 3 && ring.owners(0).size() >= min_copies &&
           std::ranges::none_of(placement.kinds(), [](const auto& kind) { return kind->copies == 1; });
}

bool have_same_address(const MemberFacts& one, const MemberFacts& other) {
    return !one.bus.host.empty() && one.bus == other.bus &&
           (one.hostname.empty() || other.hostname.empty() || one.hostname == other.hostname);
}

NodeId predecessor_of(const MemberFacts& node, const ControlState& state, const ClusterCore& cluster) {
    const NodeId id = member_in_place_of(node, state);
    const Member* const member = state.membership.find(id);
    if (member == nullptr || !can_replace_members(*cluster.topology()->ring, cluster.placement)) return 0;
    return have_same_address(member->facts, node) || !state.is_alive(id) || !state.links.has(id) ? id : 0;
}

std::string obstacle_to_succession(NodeId predecessor, const ControlState& state,
                                   const ClusterCore& cluster) {
    const auto topology = cluster.topology();
    const RingTable& ring = *topology->ring;
    const auto waits_for = [&](const std::string& event) {
        return fmt::format("it has the address of member {}, and replaces it when {}", node_name(predecessor),
                           event);
    };
    if (ring.epoch() != state.ring().epoch || ring.state().move)
        return waits_for("the ring has stopped changing");
    if (const Peer* const peer = topology->peer(predecessor); peer != nullptr && peer->usable())
        return waits_for("that member is declared down");
    for (const RingMember& member : ring.state().members) {
        const ShardSet shared = ring.owned(member.id) & ring.owned(predecessor);
        if (member.id == predecessor || shared.none()) continue;
        if (!state.is_alive(member.id)) {
            if (can_live_replicas_refill(shared, ring, state, cluster.placement)) continue;
            return waits_for(
                fmt::format("node {} is back, since too few copies are left. If both have lost their data, "
                            "use TORC.RING FORCE-REMOVE",
                            node_name(member.id)));
        }
        const Peer* const peer = topology->peer(member.id);
        if ((shared & (peer != nullptr ? peer->unsettled : ~cluster.settled_shards())).any())
            return waits_for(fmt::format("node {} has caught up", node_name(member.id)));
    }
    return {};
}

std::vector<NodeId> succeeded_nodes(const ControlState& state) {
    const RingState& ring = state.ring();
    std::vector<NodeId> nodes;
    for (const Member* known : state.membership.members()) {
        const MemberFacts& facts = known->facts;
        if (known->liveness != Liveness::down || ring.member(facts.id) != nullptr) continue;
        // The node may be a member of a newer ring, or of the other side of a fork.
        if (facts.ring_epoch >= ring.epoch || std::ranges::binary_search(ring.barred, facts.id)) continue;
        if (state.is_alive(member_in_place_of(facts, state))) nodes.push_back(facts.id);
    }
    return nodes;
}

}  // namespace torc
