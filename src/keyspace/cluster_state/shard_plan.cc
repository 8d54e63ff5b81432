#include "keyspace/cluster_state/shard_plan.h"

#include <algorithm>
#include <map>
#include <string>

#include "cluster/ring/cell_levels.h"
#include "consensus/group_table.h"

namespace torc {
namespace {

Replica replica_of(const Topology& topology, const ClusterCore& cluster, NodeId id, ShardId shard) {
    Replica replica;
    replica.id = id;
    if (id == cluster.self) {
        replica.self = replica.alive = replica.usable = replica.local = true;
        replica.settled = cluster.taken(shard);
        replica.stepped_down = topology.has_stepped_down();
        replica.disk = cluster.disk.load();
    } else if (const Peer* peer = topology.peer(id)) {
        replica.alive = peer->liveness == Liveness::alive;
        replica.usable = peer->usable();
        replica.settled = !peer->unsettled.test(shard);
        replica.ceded = peer->ceded.test(shard);
        replica.stepped_down = peer->stepped_down;
        replica.ping_ms = peer->ping_ms;
        replica.disk = peer->disk;
    }
    if (const RingMember* member = topology.ring->state().member(id))
        replica.local = member->datacenter == cluster.datacenter;
    return replica;
}

int best_coordinator(const ShardPlan& plan) {
    int best = -1;
    int best_rank = 0;
    for (size_t i = 0; i < plan.owners; ++i) {
        const Replica& replica = plan.replicas[i];
        if (!replica.usable) continue;
        const int merits = (replica.local ? 8 : 0) + (replica.alive ? 4 : 0) + (replica.settled ? 2 : 0);
        const int rank = replica.stepped_down || plan.yields(replica) ? 1 : 2 + merits;
        if (rank > best_rank) {
            best_rank = rank;
            best = static_cast<int>(i);
        }
    }
    return best;
}

}  // namespace

SharedGroup* group_of_shard(const RingTable& ring, const ClusterCore& cluster, ShardId shard) {
    if (!has_linearizable_cells(ring)) return nullptr;
    return cluster.groups->find(ring.state().has_one_group ? kGroupOfAllShards : shard);
}

bool serves_group_of(const RingTable& ring, const ClusterCore& cluster, ShardId shard) {
    const SharedGroup* const group = group_of_shard(ring, cluster, shard);
    return group != nullptr && group->is_serving();
}

NodeId shown_owner(const Topology& topology, const ClusterCore& cluster, ShardId shard) {
    if (const SharedGroup* const group = group_of_shard(*topology.ring, cluster, shard)) {
        const Replica leader = replica_of(topology, cluster, group->leader(), shard);
        if (leader.usable && (leader.settled || has_only_linearizable_cells(*topology.ring))) return leader.id;
    }
    NodeId present = 0;
    for (const NodeId owner : topology.ring->owners(shard)) {
        const Peer* const peer = owner == cluster.self ? nullptr : topology.peer(owner);
        if (owner != cluster.self && (peer == nullptr || !peer->usable())) continue;
        if (peer == nullptr ? cluster.taken(shard) : !peer->unsettled.test(shard)) return owner;
        if (present == 0) present = owner;
    }
    return present;
}

ShardSet own_shown_shards(const Topology& topology, const ClusterCore& cluster) {
    ShardSet shown;
    for (ShardId shard = 0; shard < kShards; ++shard)
        shown[shard] = shown_owner(topology, cluster, shard) == cluster.self;
    return shown;
}

void make_shard_plan(ShardPlan& plan, const Topology& topology, const ClusterCore& cluster, ShardId shard,
                     Copies copies) {
    plan = ShardPlan();
    plan.version = topology.version;
    const RingTable& ring = *topology.ring;
    const auto keeps = [&](std::span<const NodeId> owners, NodeId id) {
        return copies == kAllOwners || ring.rank(owners, id) < copies;
    };
    for (const NodeId id : ring.owners(shard)) {
        if (plan.replicas.size() == kMaxShardReplicas) break;
        if (!keeps(ring.owners(shard), id)) continue;
        plan.replicas.push_back(replica_of(topology, cluster, id, shard));
        plan.replicas.back().owner = true;
    }
    plan.owners = plan.replicas.size();
    for (const NodeId id : ring.next_owners(shard)) {
        if (!keeps(ring.next_owners(shard), id)) continue;
        const auto known = std::ranges::find(plan.replicas, id, &Replica::id);
        if (known != plan.replicas.end()) {
            known->next_owner = true;
        } else if (plan.replicas.size() < kMaxShardReplicas) {
            plan.replicas.push_back(replica_of(topology, cluster, id, shard));
            plan.replicas.back().next_owner = true;
        }
    }
    const auto first =
        std::ranges::find(plan.replicas, ring.first_owner(shard, cluster.datacenter), &Replica::id);
    if (first != plan.replicas.end()) plan.first = static_cast<int>(first - plan.replicas.begin());
    std::map<std::string, uint16_t> datacenters;
    for (size_t i = 0; i < plan.replicas.size(); ++i) {
        Replica& replica = plan.replicas[i];
        if (replica.self) plan.self = static_cast<int>(i);
        if (const RingMember* member = ring.state().member(replica.id))
            replica.datacenter =
                datacenters.try_emplace(member->datacenter, static_cast<uint16_t>(datacenters.size()))
                    .first->second;
    }
    for (const NodeId id : ring.walk(shard)) {
        if (std::ranges::find(plan.replicas, id, &Replica::id) != plan.replicas.end()) continue;
        if (id == cluster.self || (topology.peer(id) != nullptr && topology.peer(id)->usable()))
            plan.fallbacks.push_back(id);
    }
    plan.taken = plan.self >= 0 && plan.replicas[static_cast<size_t>(plan.self)].settled;
    plan.best = best_coordinator(plan);
    plan.all_here = plan.self_owns() && std::ranges::all_of(plan.replicas, [](const Replica& replica) {
                        return replica.owner && replica.next_owner && replica.usable;
                    });
    plan.all_near = plan.all_here && std::ranges::all_of(plan.replicas, [](const Replica& replica) {
                        return replica.local && (replica.self || (replica.alive && replica.settled));
                    });
}

std::map<NodeId, ShardSet> shards_by_coordinator(const Topology& topology, const ClusterCore& cluster) {
    std::map<NodeId, ShardSet> shards;
    ShardPlan plan;
    for (ShardId shard = 0; shard < kShards; ++shard) {
        plan.replicas.clear();
        for (const NodeId id : topology.ring->owners(shard))
            plan.replicas.emplace_back(replica_of(topology, cluster, id, shard)).owner = true;
        plan.owners = plan.replicas.size();
        if (const int best = best_coordinator(plan); best >= 0)
            shards[plan.replicas[static_cast<size_t>(best)].id].set(shard);
    }
    return shards;
}

bool ShardPlan::ceded_to_earlier(NodeId node) const {
    const auto at = std::ranges::find(replicas, node, &Replica::id);
    return at != replicas.end() && at->ceded && self_owns() && at - replicas.begin() < self;
}

bool ShardPlan::yields(const Replica& replica) const {
    return !replica.settled && std::ranges::any_of(replicas, [&](const Replica& other) {
        return other.owner && other.alive && other.disk < replica.disk;
    });
}

size_t ShardPlan::usable_owners() const {
    return static_cast<size_t>(std::count_if(replicas.begin(), replicas.begin() + static_cast<long>(owners),
                                             [](const Replica& replica) { return replica.usable; }));
}

namespace {

/// Sets of replicas, with one bit for each place in the plan.
struct ReplicaMasks {
    uint32_t owners = 0, next_owners = 0, local = 0;
};

ReplicaMasks replica_masks(const ShardPlan& plan) {
    ReplicaMasks masks;
    for (size_t i = 0; i < plan.replicas.size(); ++i) {
        const Replica& replica = plan.replicas[i];
        masks.owners |= uint32_t{replica.owner} << i;
        masks.next_owners |= uint32_t{replica.next_owner} << i;
        masks.local |= uint32_t{replica.local} << i;
    }
    return masks;
}

}  // namespace

Quorum::Quorum(const ShardPlan& plan, Consistency level, bool writes) {
    const auto [owners, next_owners, local] = replica_masks(plan);
    add(plan, level, owners, local);
    if (writes && owners != next_owners) add(plan, level, next_owners, local);
}

Quorum Quorum::of_usable_owners(const ShardPlan& plan, Consistency level) {
    Quorum quorum(plan, level, false);
    for (size_t place = 0; place < plan.owners; ++place)
        if (plan.replicas[place].usable) quorum.count(place);
    return quorum;
}

Quorum Quorum::after_move(const ShardPlan& plan, Consistency level) {
    const ReplicaMasks masks = replica_masks(plan);
    Quorum quorum;
    quorum.add(plan, level, masks.next_owners, masks.local);
    return quorum;
}

void Quorum::add(const ShardPlan& plan, Consistency level, uint32_t members, uint32_t local) {
    const auto majority = [](uint32_t of) { return static_cast<unsigned>(std::popcount(of)) / 2 + 1; };
    if (members == 0) return;
    switch (level) {
        case Consistency::one:
            return require(members, 1);
        case Consistency::quorum:
            return require(members, majority(members));
        case Consistency::all:
            return require(members, static_cast<unsigned>(std::popcount(members)));
        case Consistency::local_quorum: {
            const uint32_t near = (members & local) != 0 ? members & local : members;
            return require(near, majority(near));
        }
        case Consistency::each_quorum:
            for (uint32_t left = members; left != 0;) {
                const uint16_t datacenter =
                    plan.replicas[static_cast<size_t>(std::countr_zero(left))].datacenter;
                uint32_t here = 0;
                for (size_t i = 0; i < plan.replicas.size(); ++i)
                    here |= uint32_t{plan.replicas[i].datacenter == datacenter} << i;
                require(here & members, majority(here & members));
                left &= ~here;
            }
            return;
    }
}

void Quorum::require(uint32_t members, unsigned need) {
    groups_.push_back({members, need});
}

bool Quorum::met() const {
    return std::ranges::all_of(groups_, [this](const Group& group) {
        return static_cast<unsigned>(std::popcount(group.members & have_)) >= group.need;
    });
}

Quorum::Group Quorum::worst() const {
    Group worst;
    int lack = -1;
    for (const Group& group : groups_) {
        const int missing = static_cast<int>(group.need) - std::popcount(group.members & have_);
        if (missing > lack) {
            lack = missing;
            worst = group;
        }
    }
    return worst;
}

unsigned Quorum::have() const {
    return static_cast<unsigned>(std::popcount(worst().members & have_));
}
unsigned Quorum::need() const {
    return worst().need;
}

}  // namespace torc
