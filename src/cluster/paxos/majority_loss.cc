#include "cluster/paxos/majority_loss.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <vector>

#include "cluster/paxos/step_verdict.h"

namespace torc {
namespace {

using NodeGroup = std::vector<NodeId>;

bool has_majority_of(const NodeGroup& group, const PresenceOf& presence, Presence worst) {
    const auto counts = [&](NodeId id) { return presence(id) <= worst; };
    return static_cast<size_t>(std::ranges::count_if(group, counts)) >= majority_of(group.size());
}

std::string name_absent_nodes(const NodeGroup& group, const PresenceOf& presence) {
    std::vector<std::string> names;
    for (const NodeId id : group)
        if (presence(id) != Presence::up) names.push_back(node_name(id));
    return names.size() == 1 ? fmt::format("node {} is down", names.front())
                             : fmt::format("nodes {} are down", fmt::join(names, ", "));
}

/// Compares groups of nodes before and after a step, and keeps the worst finding.
class MajorityComparison {
  public:
    explicit MajorityComparison(const PresenceOf& presence) : presence_(presence) {}

    void compare(const NodeGroup& now, const NodeGroup& then, std::string_view what) {
        if (then.empty() || std::ranges::is_permutation(now, then) || (loss_ && loss_->is_certain)) return;
        if (!has_majority_of(now, presence_, Presence::doubtful) ||
            has_majority_of(then, presence_, Presence::up))
            return;
        const bool is_certain = !has_majority_of(then, presence_, Presence::doubtful);
        if (loss_ && !is_certain) return;
        loss_ = {is_certain, fmt::format("{}, so no majority of {} would be up",
                                         name_absent_nodes(then, presence_), what)};
    }
    const std::optional<MajorityLoss>& loss() const { return loss_; }

  private:
    const PresenceOf& presence_;
    std::optional<MajorityLoss> loss_;
};

/// The owners that keep a key with so many copies, in one datacenter or in all.
NodeGroup replicas_among(const RingTable& table, std::span<const NodeId> owners, Copies copies,
                         std::optional<std::string_view> datacenter) {
    NodeGroup replicas;
    for (const NodeId owner : owners)
        if ((copies == kAllOwners || table.rank(owners, owner) < copies) &&
            (!datacenter || table.state().member(owner)->datacenter == *datacenter))
            replicas.push_back(owner);
    return replicas;
}

/// `local_quorum` counts the replicas of one datacenter.
void compare_replicas(MajorityComparison& comparison, const RingState& begun,
                      std::span<const Copies> fewer_copies) {
    std::set<std::optional<std::string_view>> datacenters{std::nullopt};
    if (begun.has_several_datacenters())
        for (const RingMember& member : begun.members) datacenters.emplace(member.datacenter);
    std::set<Copies> all_copies(fewer_copies.begin(), fewer_copies.end());
    all_copies.insert(kAllOwners);
    const RingTable table(begun);
    for (ShardId shard = 0; shard < kShards; ++shard) {
        const auto now = table.owners(shard), then = table.next_owners(shard);
        if (std::ranges::equal(now, then)) continue;
        for (const Copies copies : all_copies)
            for (const auto& datacenter : datacenters)
                comparison.compare(replicas_among(table, now, copies, datacenter),
                                   replicas_among(table, then, copies, datacenter), "some keys' replicas");
    }
}

}  // namespace

std::optional<MajorityLoss> find_majority_loss(const RingState& ring, const RingState& next,
                                               const PresenceOf& presence,
                                               std::span<const Copies> fewer_copies) {
    const auto is_up = [&](const RingMember& member) { return presence(member.id) == Presence::up; };
    if (std::ranges::all_of(next.members, is_up)) return std::nullopt;
    MajorityComparison comparison(presence);
    comparison.compare(ring_voters(ring), ring_voters(next), "the members");
    if (const auto finished = finish_move(next)) {
        comparison.compare(ring_voters(ring), ring_voters(*finished), "the members");
        compare_replicas(comparison, next, fewer_copies);
    }
    return comparison.loss();
}

std::string lack_of_majority(const RingState& ring, const PresenceOf& presence) {
    const NodeGroup voters = ring_voters(ring);
    if (voters.empty() || has_majority_of(voters, presence, Presence::up)) return {};
    return name_absent_nodes(voters, presence) + ", and a change of the ring needs a majority of the members";
}

RingStep drain_step(const RingState& ring, NodeId leaver, const PresenceOf& presence) {
    RingStep step{.kind = RingStep::Kind::leave, .node = leaver, .of_epoch = ring.epoch};
    if (ring.member(leaver) == nullptr || ring.is_spare(leaver)) return step;
    Presence best = Presence::down;
    for (const RingMember& member : ring.members) {
        if (!ring.is_spare(member.id) || member.datacenter != ring.member(leaver)->datacenter ||
            presence(member.id) >= best)
            continue;
        best = presence(member.id);
        step.kind = RingStep::Kind::replace;
        step.member = member;
    }
    return step;
}

}  // namespace torc
