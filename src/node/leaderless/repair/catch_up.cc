#include "node/leaderless/repair/catch_up.h"

#include <algorithm>
#include <span>
#include <utility>

#include "cluster/ring/cell_levels.h"
#include "node/local/clients/client_core.h"
#include "node/peers/peer_layer.h"

namespace torc {

CatchUp::CatchUp(PeerLayer& peers, Compare compare) : peers_(peers), compare_(std::move(compare)) {}

bool CatchUp::holds(ClientCore& client, ShardId shard) {
    if (has_only_linearizable_cells(peers_.plans.ring())) return false;
    const bool needs_all = peers_.plans.topology().ring->decides_as_one();
    if (client.cluster.attempt.caught_up || (!needs_all && peers_.plans.trusts_own_copy(shard))) return false;
    const ClusterCore& cluster = peers_.cluster;
    const View view{peers_.plans.topology().version, cluster.unsettle_count(), cluster.taken_shards()};
    if (std::exchange(view_, view) != view) passes_.clear();
    std::shared_ptr<Pass>& pass = passes_[needs_all ? 0 : shard];
    if (pass == nullptr) pass = begin(needs_all ? ~ShardSet() : ShardSet().set(shard));
    return pass->is_awaited && peers_.paused.pause(client, PauseReason::catch_up, [this, pass, &client] {
        if (pass->is_awaited) return false;
        // The pass counts even under a newer view, or the script might wait for ever. A stall of this node
        // voids it.
        client.cluster.attempt.caught_up = pass->pauses == peers_.fencing.pauses();
        return true;
    });
}

std::shared_ptr<CatchUp::Pass> CatchUp::begin(const ShardSet& shards) {
    auto pass = std::make_shared<Pass>();
    pass->deadline_ms = peers_.clock.now_ms() + peers_.clock.request_timeout_ms() / 2;
    pass->pauses = peers_.fencing.pauses();
    for_each_shard(shards, [&](ShardId shard) { add_comparisons(*pass, shard); });
    awaited_.push_back(pass);
    advance(pass);
    return pass;
}

/// A replica that is catching up takes long to compare, so it is left out if the rest are a majority.
void CatchUp::add_comparisons(Pass& pass, ShardId shard) {
    if (peers_.plans.trusts_own_copy(shard)) return;
    const ShardPlan& plan = peers_.plans.plan(shard);
    if (!plan.self_owns()) return;
    const std::span<const Replica> owners(plan.replicas.data(), plan.owners);
    const auto is_current = [](const Replica& owner) { return owner.self || (owner.alive && owner.settled); };
    const bool are_enough = 2 * std::ranges::count_if(owners, is_current) > std::ssize(owners);
    for (const Replica& owner : owners)
        if (!owner.self && owner.alive && (owner.settled || !are_enough))
            pass.left.push_back({shard, owner.id});
}

void CatchUp::advance(const std::shared_ptr<Pass>& pass) {
    constexpr size_t kMaxPerReplica = 64;
    while (!pass->left.empty()) {
        const Comparison next = pass->left.back();
        const bool is_wanted = is_alive(next.owner);
        if (is_wanted && pass->running.count(next.owner) == kMaxPerReplica) return;
        pass->left.pop_back();
        if (!is_wanted) continue;
        compare_(next.shard, next.owner,
                 [this, pass, next, running = pass->running.insert(next.owner)](bool good) {
                     pass->running.erase(running);
                     good ? advance(pass) : pass->failed.push_back(next);
                 });
    }
    const bool waits = std::ranges::any_of(pass->running, [this](NodeId owner) { return is_alive(owner); });
    if (!waits && pass->failed.empty()) pass->is_awaited = false;
}

void CatchUp::on_timer() {
    std::erase_if(awaited_, [](const std::shared_ptr<Pass>& pass) { return !pass->is_awaited; });
    for (const std::shared_ptr<Pass>& pass : awaited_) {
        for (const Comparison& again : std::exchange(pass->failed, {})) pass->left.push_back(again);
        advance(pass);
        const int64_t now_ms = peers_.clock.now_ms();
        if (now_ms >= pass->deadline_ms &&
            !peers_.cluster.extensions.is_extended(DeadlineExtensions::kAnyPeer, pass->deadline_ms, now_ms))
            pass->is_awaited = false;
    }
}

bool CatchUp::is_alive(NodeId owner) const {
    const Peer* const peer = peers_.plans.topology().peer(owner);
    return peer != nullptr && peer->liveness == Liveness::alive;
}

}  // namespace torc
