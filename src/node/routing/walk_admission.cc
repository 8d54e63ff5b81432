#include "node/routing/walk_admission.h"

#include <algorithm>
#include <vector>

#include "cluster/ring/cell_levels.h"
#include "commands/cluster/cluster_scan.h"
#include "keyspace/cluster_state/own_share.h"
#include "node/local/dispatch/command_keys.h"

namespace torc {
namespace {

constexpr std::string_view kWalkIsEarly =
    "TRYAGAIN All replicas of some slots are catching up. At consistency level ONE the command runs anyway, "
    "and may miss keys";
constexpr std::string_view kWalkLacksReplicas =
    "NOREPLICAS too few replicas of some keys are up. At consistency level ONE the command runs anyway, and "
    "may miss keys";

/// The lowest replication factor among the keys that the walk's pattern may match.
Copies min_copies_of_walk(const KeyPlacement& placement, const CommandSpec& spec, Args args) {
    std::string_view pattern =
        spec.spread == Spread::to_nodes && !searches(spec) && args.size() == 2 ? args[1] : "";
    for (size_t i = 2; spec.spread == Spread::by_cursor && i + 1 < args.size(); i += 2)
        if (word_is(args[i], "match")) pattern = args[i + 1];
    const std::string_view literal = pattern.substr(0, pattern.find_first_of("*?[\\"));
    Copies copies = kAllOwners;
    for (const auto& [prefix, factor] : placement.factors())
        if (prefix.starts_with(literal) || literal.starts_with(prefix))
            copies = std::min(copies, static_cast<Copies>(factor));
    return copies;
}

/// Returns those of the shards whose keys with so few copies this node doesn't keep.
ShardSet not_kept(PeerLayer& peers, const ShardSet& shards, Copies copies) {
    const RingTable& ring = peers.plans.ring();
    ShardSet lacking;
    for_each_shard(shards, [&](ShardId shard) {
        lacking[shard] = ring.rank(ring.owners(shard), peers.cluster.self) >= copies;
    });
    return lacking;
}

/// The error of a walk for which these shards lack a whole copy.
std::string_view refusal_for_shards(PeerLayer& peers, const ShardSet& lacking, Copies copies) {
    for (const FormerReplica& former : peers.plans.topology().former_replicas) {
        if (!former.was_absent || former.copies < copies) continue;
        const Peer* const peer = peers.plans.topology().peer(former.node);
        return peer == nullptr || peer->usable() ? kWalkIsEarly : kWalkLacksReplicas;
    }
    bool can_catch_up = true;
    for_each_shard(lacking, [&](ShardId shard) {
        for (const Copies each : {kAllOwners, copies}) {
            const ShardPlan& plan = peers.plans.plan(shard, each);
            can_catch_up &= 2 * plan.usable_owners() >= plan.owners;
        }
    });
    return lacking.none() ? "" : can_catch_up ? kWalkIsEarly : kWalkLacksReplicas;
}

std::string_view refusal_of_walk(PeerLayer& peers, const ClientCore& client, const CommandSpec& spec,
                                 Args args) {
    if (!needs_whole_copies(peers, client, spec)) return {};
    const Topology& topology = peers.plans.topology();
    const RingTable& ring = *topology.ring;
    ShardSet up = ring.owned(peers.cluster.self), whole = up & peers.cluster.taken_shards();
    for (const Peer& peer : topology.peers) {
        if (!peer.usable()) continue;
        up |= ring.owned(peer.id);
        whole |= ring.owned(peer.id) & ~peer.unsettled;
    }
    if (!up.all()) return {};  // the walk's own error names the slots
    const Copies copies = min_copies_of_walk(peers.cluster.placement, spec, args);
    for (ShardId shard = 0; copies != kAllOwners && shard < kShards; ++shard)
        if (ring.rank(ring.owners(shard), shown_owner(topology, peers.cluster, shard)) >= copies)
            whole.reset(shard);
    return refusal_for_shards(peers, ~whole, copies);
}

/// A ring step may have given the keys with fewer copies other replicas since the sender chose this node.
std::string_view refusal_of_forwarded_walk(PeerLayer& peers, const RouteInput& in, ShardSet shards) {
    if ((shards & peers.plans.ring().owned(peers.cluster.self) & ~peers.cluster.settled_shards()).any())
        return kWalkIsEarly;
    const Copies copies = min_copies_of_walk(peers.cluster.placement, in.spec(), in.args);
    if (copies == kAllOwners) return {};
    if (in.client.cluster.request.walked_shards == nullptr)
        shards |= own_shown_shards(peers.plans.topology(), peers.cluster);
    return refusal_for_shards(peers, not_kept(peers, shards, copies), copies);
}

}  // namespace

bool needs_whole_copies(PeerLayer& peers, const ClientCore& client, const CommandSpec& spec) {
    const RingTable& ring = peers.plans.ring();
    return walks_keys(spec) && ring.owners(0).size() > 1 && !has_only_linearizable_cells(ring) &&
           peers.levels.level(client, spec.spread == Spread::flush) != Consistency::one;
}

Routed admit_walks(PeerLayer& peers, const RouteInput& in) {
    constexpr int64_t kMaxWaitMs = 10'000;
    if (!in.is_from_client() || in.client.state->multi_failed) return Routed::here;
    // The node that would run the command doesn't know the client's port.
    if (has_tagged_cursor(in.spec()) && view_of_client(*in.client.state) == PortView::standalone)
        return in.refuse(kClusterSupportDisabled);
    std::string_view refusal = refusal_of_walk(peers, in.client, in.spec(), in.args);
    for (const QueuedCommand& queued : in.client.state->queue) {
        if (!refusal.empty() || !walks_keys(*queued.spec)) continue;
        const std::vector<std::string_view> words(queued.words.begin(), queued.words.end());
        refusal = refusal_of_walk(peers, in.client, *queued.spec, words);
    }
    if (refusal.empty()) return Routed::here;
    const bool waits =
        refusal == kWalkIsEarly && peers.paused.pause(in.client, PauseReason::replica, nullptr, kMaxWaitMs);
    return waits ? Routed::wait : in.refuse(refusal);
}

Routed admit_forwarded_walk(PeerLayer& peers, const RouteInput& in, const ShardSet& shards) {
    const RingTable& ring = peers.plans.ring();
    // The sender needs the new ring before it hears that a shard has moved.
    const ShardSet moved = shards & ~ring.owned(peers.cluster.self);
    if (moved.any() && peers.paused.pause(in.client, PauseReason::ring, nullptr, kRingSpreadsMs))
        return Routed::wait;
    if (!needs_whole_copies(peers, in.client, in.spec())) return Routed::here;
    const std::string_view refusal = refusal_of_forwarded_walk(peers, in, shards);
    if (refusal.empty()) return Routed::here;
    return peers.paused.pause(in.client, PauseReason::replica, nullptr, peers.clock.request_timeout_ms())
               ? Routed::wait
               : in.refuse(refusal);
}

bool walks_own_share(PeerLayer& peers, const RouteInput& in) {
    return !has_tagged_cursor(in.spec()) && walks_own_share(*in.client.state, peers.local.settings(),
                                                            peers.plans.topology(), peers.cluster.self);
}

std::string_view refusal_of_own_walk(PeerLayer& peers, const ClientCore& client, const CommandSpec& spec,
                                     Args args) {
    if (!needs_whole_copies(peers, client, spec)) return {};
    // With one coordinator, all shards have the same owners.
    const RingTable& ring = peers.plans.ring();
    const Copies copies = min_copies_of_walk(peers.cluster.placement, spec, args);
    const bool keeps_all = ring.rank(ring.owners(0), peers.cluster.self) < copies;
    return refusal_for_shards(peers, keeps_all ? ~peers.cluster.settled_shards() : ~ShardSet(), copies);
}

}  // namespace torc
