#include "node/leaderless/repair/catch_up.h"

#include <algorithm>
#include <span>
#include <utility>

#include "cluster/ring/cell_levels.h"
#include "node/local/clients/client_core.h"
#include "node/peers/peer_layer.h"

namespace torc {
namespace {

constexpr int64_t kMaxWaitMs = 10'000;
/// A pass has stalled if no comparison has succeeded for this long. A handover ends sooner.
constexpr int64_t kStalledMs = 3'000;

}  // namespace

CatchUp::CatchUp(PeerLayer& peers, Compare compare) : peers_(peers), compare_(std::move(compare)) {}

bool CatchUp::holds(ClientCore& client, ShardId shard) {
    if (has_only_linearizable_cells(peers_.plans.ring())) return false;
    const bool needs_all = peers_.plans.topology().ring->traits().has_one_coordinator;
    ClusterClient& state = client.cluster;
    if (state.attempt.caught_up) return false;
    state.attempt.is_behind = false;
    if (!needs_all && peers_.plans.is_preferred_coordinator(shard)) return false;
    const View view = current_view();
    if (std::exchange(view_, view) != view) passes_.clear();
    std::shared_ptr<Pass>& pass = passes_[needs_all ? 0 : shard];
    if (pass == nullptr) pass = begin(needs_all ? ~ShardSet() : ShardSet().set(shard));
    state.attempt.is_behind = !pass->lacking.empty();
    if (!pass->is_awaited && !(state.attempt.is_behind && state.command.needs_catch_up)) return false;
    if (state.command.needs_catch_up) keep_trying(pass);
    return peers_.paused.pause(client, PauseReason::catch_up, end_of_wait(client, pass),
                               peers_.wait_within_deadline_ms(client, kMaxWaitMs));
}

bool CatchUp::holds_walk(ClientCore& client, const ShardSet& assigned) {
    return holds_for(client, pass_for_walk(assigned, client.cluster.attempt.caught_up));
}

bool CatchUp::holds_until_compared(ClientCore& client, const ShardSet& shards) {
    return holds_for(client, client.cluster.attempt.caught_up ? nullptr : begin(shards, true));
}

bool CatchUp::holds_for(ClientCore& client, const std::shared_ptr<Pass>& pass) {
    ClusterClient& state = client.cluster;
    state.command.needs_catch_up = state.attempt.is_behind = pass != nullptr && !pass->lacking.empty();
    if (!state.attempt.is_behind) return false;
    pass->is_awaited = false;  // a walk waits for a majority, and not for the other comparisons
    keep_trying(pass);
    // A flush has 1024 parts, which must not wait for a stalled pass in turn.
    if (has_stalled(*pass)) return false;
    const int64_t slow_at_ms = peers_.clock.now_ms() + peers_.clock.request_timeout_ms() / 4;
    const auto is_over = [this, pass, slow_at_ms, has_ended = end_of_wait(client, pass)] {
        if (peers_.clock.now_ms() >= slow_at_ms) peers_.cluster.loops.note_backlog();
        return has_ended() || has_stalled(*pass);
    };
    return peers_.paused.pause(client, PauseReason::catch_up, is_over, kMaxWaitMs);
}

/// Returns the next pass that the walk needs, which may have ended, or null.
std::shared_ptr<CatchUp::Pass> CatchUp::pass_for_walk(const ShardSet& assigned, bool has_had_last_wait) {
    refresh_untrusted();
    std::shared_ptr<Pass>& fallback_pass = untrusted_.fallback_pass;
    if (fallback_pass == nullptr && untrusted_.fallback.any()) {
        fallback_pass = begin(untrusted_.fallback);
        fallback_pass->is_last_wait = false;
    }
    if (has_had_last_wait || (fallback_pass != nullptr && !fallback_pass->lacking.empty()))
        return fallback_pass;
    // The sender may have learned of a failure or a handover before this node.
    if ((assigned & untrusted_.of_others).any())
        return begin(assigned & (untrusted_.of_others | untrusted_.reclaimed));
    if (untrusted_.reclaimed_pass == nullptr && untrusted_.reclaimed.any())
        untrusted_.reclaimed_pass = begin(untrusted_.reclaimed);
    return untrusted_.reclaimed_pass;
}

CatchUp::View CatchUp::current_view() const {
    return {peers_.plans.topology().version, peers_.cluster.unsettle_count(), peers_.cluster.taken_shards()};
}

/// Keeps the fallback pass if no other node can have coordinated its shards. The topology changes all the
/// time while a peer catches up, and a SCAN must not wait for a new pass at each step.
void CatchUp::refresh_untrusted() {
    const View view = current_view();
    if (view == untrusted_.view) return;
    const Untrusted before = std::exchange(untrusted_, {});
    untrusted_.view = view;
    for (ShardId shard = 0; shard < kShards; ++shard) {
        const ShardPlan& plan = peers_.plans.plan(shard);
        // With two replicas, every majority includes this node.
        if (!plan.self_owns() || plan.owners <= 2 || plan.first < 0 ||
            peers_.plans.is_preferred_coordinator(plan, shard))
            continue;
        if (plan.best == plan.self && plan.first != plan.self)
            untrusted_.fallback.set(shard);
        else
            (plan.best == plan.self && plan.taken ? untrusted_.reclaimed : untrusted_.of_others).set(shard);
    }
    // A suspect may still coordinate, so the pass is repeated when it is declared down.
    untrusted_.usable_peers = std::ranges::count_if(peers_.plans.topology().peers, &Peer::usable);
    if (before.fallback_pass == nullptr || untrusted_.fallback.none()) return;
    const bool is_stuck = !before.fallback_pass->lacking.empty() && !is_running(*before.fallback_pass);
    if (!is_stuck && (untrusted_.fallback & ~before.fallback).none() &&
        untrusted_.usable_peers >= before.usable_peers && view.unsettles == before.view.unsettles)
        untrusted_.fallback_pass = before.fallback_pass;
}

/// Repeats the pass's failed comparisons for as long as a command may wait from now.
void CatchUp::keep_trying(const std::shared_ptr<Pass>& pass) {
    pass->retry_until_ms = peers_.clock.now_ms() + kMaxWaitMs;
    if (std::ranges::count(awaited_, pass) != 0) return;
    pass->progress_ms = peers_.clock.now_ms();
    awaited_.push_back(pass);
}

std::function<bool()> CatchUp::end_of_wait(ClientCore& client, const std::shared_ptr<Pass>& pass) {
    return [this, pass, &state = client.cluster, topology = peers_.plans.topology().version] {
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
}

std::shared_ptr<CatchUp::Pass> CatchUp::begin(const ShardSet& shards, bool needs_majority) {
    auto pass = std::make_shared<Pass>();
    pass->deadline_ms = peers_.clock.now_ms() + peers_.clock.request_timeout_ms() / 2;
    pass->progress_ms = peers_.clock.now_ms();
    pass->pauses = peers_.fencing.pauses();
    for_each_shard(shards, [&](ShardId shard) { add_comparisons(*pass, shard, needs_majority); });
    awaited_.push_back(pass);
    advance(pass);
    return pass;
}

/// A replica that is catching up or has a faulty disk takes long to compare, so it is left out if the rest
/// are a majority.
void CatchUp::add_comparisons(Pass& pass, ShardId shard, bool needs_majority) {
    if (!needs_majority && peers_.plans.is_preferred_coordinator(shard)) return;
    const ShardPlan& plan = peers_.plans.plan(shard);
    if (!plan.self_owns()) return;
    const std::span<const Replica> owners(plan.replicas.data(), plan.owners);
    const bool are_enough =
        2 * std::ranges::count_if(owners, &Replica::is_quick_to_compare) > std::ssize(owners);
    for (const Replica& owner : owners) {
        if (owner.self) continue;
        if (are_enough ? owner.is_quick_to_compare() : owner.alive) pass.left[owner.id].push_back(shard);
        // Like any write, a script does without the replicas that are down.
        if ((owner.usable || needs_majority) && pass.lacking.count(shard) < owners.size() / 2)
            pass.lacking.insert(shard);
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
                pass->progress_ms = peers_.clock.now_ms();
                if (const auto one = pass->lacking.find(next.shard); one != pass->lacking.end())
                    pass->lacking.erase(one);
                advance(pass);
            });
        }
    }
    if (!is_running(*pass) && pass->failed.empty()) pass->is_awaited = false;
}

void CatchUp::on_timer() {
    if (untrusted_.fallback_pass != nullptr) refresh_untrusted();
    const int64_t now_ms = peers_.clock.now_ms();
    std::erase_if(awaited_, [now_ms](const std::shared_ptr<Pass>& pass) {
        return !pass->is_awaited && (pass->lacking.empty() || now_ms >= pass->retry_until_ms);
    });
    for (const std::shared_ptr<Pass>& pass : awaited_) {
        std::erase_if(pass->lacking, [this](ShardId shard) { return peers_.own_copy.is_trusted(shard); });
        for (const Comparison& again : std::exchange(pass->failed, {}))
            pass->left[again.owner].push_back(again.shard);
        advance(pass);
        if (now_ms >= pass->deadline_ms &&
            !peers_.cluster.extensions.is_extended(DeadlineExtensions::kAnyPeer, pass->deadline_ms, now_ms))
            pass->is_awaited = false;
    }
}

bool CatchUp::has_stalled(const Pass& pass) const {
    return peers_.clock.now_ms() - pass.progress_ms > kStalledMs;
}

bool CatchUp::is_running(const Pass& pass) const {
    return std::ranges::any_of(pass.running, [this](NodeId owner) { return is_alive(owner); });
}

bool CatchUp::is_alive(NodeId owner) const {
    const Peer* const peer = peers_.plans.topology().peer(owner);
    return peer != nullptr && peer->liveness == Liveness::alive;
}

}  // namespace torc
