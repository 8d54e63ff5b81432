#include "node/leaderless/repair/catch_up.h"

#include <algorithm>
#include <span>
#include <utility>

#include "cluster/ring/cell_levels.h"
#include "node/local/clients/client_core.h"
#include "node/peers/peer_layer.h"

namespace torc {
namespace {

/// True if the preferred coordinator may have acknowledged writes without this replica, and never send them.
/// A node that has only a faulty disk goes on sending.
bool may_lack_writes(const ShardPlan& plan) {
    if (!plan.self_owns() || plan.owners <= 2 || plan.first < 0 || plan.first == plan.self) return false;
    const Replica& preferred = plan.replicas[static_cast<size_t>(plan.first)];
    return !preferred.alive || preferred.disk == DiskState::healthy;
}

}  // namespace

CatchUp::CatchUp(PeerLayer& peers, Compare compare) : peers_(peers), compare_(std::move(compare)) {}

bool CatchUp::holds(ClientCore& client, ShardId shard) {
    if (has_only_linearizable_cells(peers_.plans.ring())) return false;
    const bool needs_all = peers_.plans.topology().ring->decides_as_one();
    ClusterClient& state = client.cluster;
    if (state.attempt.caught_up) return false;
    state.attempt.is_behind = false;
    if (!needs_all && peers_.plans.trusts_own_copy(shard)) return false;
    const View view = current_view();
    if (std::exchange(view_, view) != view) passes_.clear();
    std::shared_ptr<Pass>& pass = passes_[needs_all ? 0 : shard];
    if (pass == nullptr) pass = begin(needs_all ? ~ShardSet() : ShardSet().set(shard));
    state.attempt.is_behind = !pass->lacking.empty();
    return (pass->is_awaited || (state.attempt.is_behind && state.command.needs_catch_up)) &&
           pause(client, pass);
}

bool CatchUp::holds_walk(ClientCore& client, const ShardSet& assigned) {
    ClusterClient& state = client.cluster;
    refresh_fallback();
    if (fallback_.pass == nullptr && fallback_.shards.any()) {
        fallback_.pass = begin(fallback_.shards);
        fallback_.pass->is_last_wait = false;
    }
    std::shared_ptr<Pass> pass = fallback_.pass;
    const auto is_behind = [&pass] { return pass != nullptr && !pass->lacking.empty(); };
    // The sender may have learned of a failure before this node.
    if (const ShardSet others = assigned & fallback_.of_others;
        others.any() && !is_behind() && !state.attempt.caught_up)
        pass = begin(others);
    state.command.needs_catch_up = state.attempt.is_behind = is_behind();
    return is_behind() && pause(client, pass);
}

CatchUp::View CatchUp::current_view() const {
    return {peers_.plans.topology().version, peers_.cluster.unsettle_count(), peers_.cluster.taken_shards()};
}

/// Keeps the pass if no other node can have coordinated its shards. The topology changes all the time while a
/// peer catches up, and a SCAN must not wait for a new pass at each step.
void CatchUp::refresh_fallback() {
    const View view = current_view();
    if (view == fallback_.view) return;
    const Fallback before = std::exchange(fallback_, {});
    fallback_.view = view;
    for (ShardId shard = 0; shard < kShards; ++shard)
        if (const ShardPlan& plan = peers_.plans.plan(shard); may_lack_writes(plan))
            (plan.best == plan.self ? fallback_.shards : fallback_.of_others).set(shard);
    // A suspect may still coordinate, so the pass is repeated when it is declared down.
    fallback_.usable_peers = std::ranges::count_if(peers_.plans.topology().peers, &Peer::usable);
    if (before.pass == nullptr || fallback_.shards.none()) return;
    const bool is_stuck = !before.pass->lacking.empty() && !is_running(*before.pass);
    if (!is_stuck && (fallback_.shards & ~before.shards).none() &&
        fallback_.usable_peers >= before.usable_peers && view.unsettles == before.view.unsettles)
        fallback_.pass = before.pass;
}

bool CatchUp::pause(ClientCore& client, const std::shared_ptr<Pass>& pass) {
    constexpr int64_t kMaxWaitMs = 10'000;
    if (client.cluster.command.needs_catch_up) {
        pass->retry_until_ms = peers_.clock.now_ms() + kMaxWaitMs;
        if (std::ranges::count(awaited_, pass) == 0) awaited_.push_back(pass);
    }
    const auto is_over = [this, pass, &state = client.cluster, topology = peers_.plans.topology().version] {
        if (pass->is_awaited) return false;
        // A pass under a newer topology may succeed where this one has failed.
        if (state.command.needs_catch_up && !pass->lacking.empty())
            return topology != peers_.plans.topology().version && !is_running(*pass);
        // The pass counts even under a newer view, or the script might wait for ever. A stall of this node
        // voids it.
        state.attempt.caught_up = pass->is_last_wait && pass->pauses == peers_.fencing.pauses();
        state.attempt.is_behind = !pass->lacking.empty();
        return true;
    };
    return peers_.paused.pause(client, PauseReason::catch_up, is_over,
                               peers_.wait_within_deadline_ms(client, kMaxWaitMs));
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

/// A replica that is catching up or has a faulty disk takes long to compare, so it is left out if the rest
/// are a majority.
void CatchUp::add_comparisons(Pass& pass, ShardId shard) {
    if (peers_.plans.trusts_own_copy(shard)) return;
    const ShardPlan& plan = peers_.plans.plan(shard);
    if (!plan.self_owns()) return;
    const std::span<const Replica> owners(plan.replicas.data(), plan.owners);
    const auto is_current = [](const Replica& owner) {
        return owner.self || (owner.alive && owner.settled && owner.disk == DiskState::healthy);
    };
    const bool are_enough = 2 * std::ranges::count_if(owners, is_current) > std::ssize(owners);
    for (const Replica& owner : owners) {
        if (owner.self) continue;
        if (are_enough ? is_current(owner) : owner.alive) pass.left[owner.id].push_back(shard);
        // Like any write, a script does without the replicas that are down.
        if (owner.usable && pass.lacking.count(shard) < owners.size() / 2) pass.lacking.insert(shard);
    }
}

void CatchUp::advance(const std::shared_ptr<Pass>& pass) {
    constexpr size_t kMaxPerReplica = 64;
    for (auto& [owner, shards] : pass->left) {
        while (!shards.empty() && is_alive(owner) && pass->running.count(owner) < kMaxPerReplica) {
            const Comparison next{shards.back(), owner};
            shards.pop_back();
            compare_(next.shard, owner, [this, pass, next, running = pass->running.insert(owner)](bool good) {
                pass->running.erase(running);
                if (!good) return pass->failed.push_back(next);
                if (const auto one = pass->lacking.find(next.shard); one != pass->lacking.end())
                    pass->lacking.erase(one);
                advance(pass);
            });
        }
    }
    if (!is_running(*pass) && pass->failed.empty()) pass->is_awaited = false;
}

void CatchUp::on_timer() {
    if (fallback_.pass != nullptr) refresh_fallback();
    const int64_t now_ms = peers_.clock.now_ms();
    std::erase_if(awaited_, [now_ms](const std::shared_ptr<Pass>& pass) {
        return !pass->is_awaited && (pass->lacking.empty() || now_ms >= pass->retry_until_ms);
    });
    for (const std::shared_ptr<Pass>& pass : awaited_) {
        for (const Comparison& again : std::exchange(pass->failed, {}))
            pass->left[again.owner].push_back(again.shard);
        advance(pass);
        if (now_ms >= pass->deadline_ms &&
            !peers_.cluster.extensions.is_extended(DeadlineExtensions::kAnyPeer, pass->deadline_ms, now_ms))
            pass->is_awaited = false;
    }
}

bool CatchUp::is_running(const Pass& pass) const {
    return std::ranges::any_of(pass.running, [this](NodeId owner) { return is_alive(owner); });
}

bool CatchUp::is_alive(NodeId owner) const {
    const Peer* const peer = peers_.plans.topology().peer(owner);
    return peer != nullptr && peer->liveness == Liveness::alive;
}

}  // namespace torc
