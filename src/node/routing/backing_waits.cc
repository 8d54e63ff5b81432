#include "node/routing/backing_waits.h"

#include <utility>

#include "base/cluster_errors.h"
#include "cluster/ring/cell_levels.h"
#include "node/leaderless/repair/catch_up.h"

namespace torc {

/// A forwarded command is refused in time for its sender to hear of it. While a node is busy, all wait
/// longer.
bool BackingWaits::is_overdue(const ClientCore& client, int64_t deadline_ms) const {
    constexpr int64_t kRefusalLeadMs = 200;
    const RequestOptions& request = client.cluster.request;
    const int64_t soon_ms = peers_.local.deadline_time_ms() + kRefusalLeadMs;
    if (request.deadline_ms != 0 && soon_ms >= request.deadline_ms &&
        soon_ms >= peers_.latest_start_ms(request.source, request.deadline_ms))
        return true;
    const int64_t now_ms = peers_.clock.now_ms();
    return now_ms >= deadline_ms &&
           !peers_.cluster.extensions.is_extended(DeadlineExtensions::kAnyPeer, deadline_ms, now_ms);
}

Routed BackingWaits::refuse_for_lack_of_majority(const RouteInput& in) const {
    ClusterCounters::add(peers_.cluster.counters.no_replicas);
    return in.refuse(not_applied_error(kNoReplicas, "this node can't reach a majority of the replicas"));
}

Routed BackingWaits::hold(const RouteInput& in, std::function<bool()> can_go_on) {
    const int64_t deadline_ms = peers_.clock.now_ms() + peers_.clock.request_timeout_ms() -
                                peers_.paused.waited_ms(in.client, PauseReason::backing);
    if (is_overdue(in.client, deadline_ms)) return refuse_for_lack_of_majority(in);
    peers_.paused.pause(in.client, PauseReason::backing,
                        [this, &client = in.client, deadline_ms, can_go_on = std::move(can_go_on),
                         topology = peers_.plans.topology().version] {
                            return topology != peers_.plans.topology().version || can_go_on() ||
                                   is_overdue(client, deadline_ms);
                        });
    return Routed::wait;
}

/// A coordinator whose requests have stopped may be dead or frozen, and would leave the write in doubt.
bool BackingWaits::should_pass_on(const ClientCore& client, const ShardPlan& plan, ShardId shard) const {
    const Replica& coordinator = plan.replicas[static_cast<size_t>(plan.best)];
    // Two nodes with different rings may each take the other for the coordinator. Without a pause, they would
    // exchange the write hundreds of times, and each hop needs an executor. The pause counts from the
    // arrival, so that the writes of a pipeline don't each take it in turn.
    constexpr int64_t kPauseBeforeReturnMs = 20;
    const RequestOptions& request = client.cluster.request;
    if (request.relayed && request.source.origin == coordinator.id &&
        peers_.clock.now_ms() < request.arrived_ms + kPauseBeforeReturnMs)
        return false;
    return !plan.self_owns() || !coordinator.local ||
           peers_.cluster.promises.is_renewing(coordinator.id, shard, peers_.clock.now_ms());
}

/// A group's leader changes without a new topology.
const ShardSet& BackingWaits::shown_shards() {
    const Topology& topology = peers_.plans.topology();
    const std::pair inputs{topology.version, peers_.cluster.taken_shards()};
    if (std::exchange(shown_for_, inputs) == inputs && !has_linearizable_cells(*topology.ring)) return shown_;
    shown_ = own_shown_shards(topology, peers_.cluster);
    return shown_;
}

ShardSet BackingWaits::not_current(const ShardSet& shards) const {
    ShardSet lacking;
    if (peers_.own_copy.is_all_current()) return lacking;
    for_each_shard(shards & peers_.plans.ring().owned(peers_.cluster.self),
                   [&](ShardId shard) { lacking[shard] = !peers_.own_copy.is_current(shard); });
    return lacking;
}

Routed BackingWaits::await_whole_shards(const RouteInput& in, const ShardSet& shards, Consistency level,
                                        std::string_view too_slow) {
    ShardSet to_fetch, to_compare;
    bool is_hopeless = false;
    for_each_shard(not_current(shards), [&](ShardId shard) {
        const ShardPlan& plan = peers_.plans.plan(shard);
        const Need need = peers_.own_copy.need_of(shard, Use::whole_shard, level);
        to_fetch[shard] = need == Need::wait;
        to_compare[shard] = need == Need::comparison;
        is_hopeless |=
            !Quorum::of_usable_owners(plan, level == Consistency::local_quorum ? level : Consistency::quorum)
                 .met();
    });
    if (is_hopeless) return refuse_for_lack_of_majority(in);
    if (to_fetch.any()) return await_fetches(in, to_fetch, too_slow);
    if (to_compare.none()) return Routed::here;
    if (catch_up_.holds_until_compared(in.client, to_compare)) return Routed::wait;
    return in.client.cluster.attempt.is_behind ? in.refuse(too_slow) : Routed::here;
}

/// While the fetches are slow, this node counts as busy, so that the sender of a forwarded command waits too.
/// A wait for backing must not count: a busy node would keep the previous coordinator from releasing it.
void BackingWaits::note_slow_fetches(const ShardSet& lacking) const {
    bool is_backed = true;
    for_each_shard(lacking, [&](ShardId shard) { is_backed &= peers_.own_copy.is_backed(shard); });
    if (is_backed) peers_.cluster.loops.note_backlog();
}

Routed BackingWaits::await_fetches(const RouteInput& in, const ShardSet& lacking, std::string_view too_slow) {
    constexpr int64_t kMaxWaitMs = 10'000;
    bool has_majority = true;
    for_each_shard(lacking, [&](ShardId shard) { has_majority &= peers_.own_copy.has_live_majority(shard); });
    const int64_t waited_ms = peers_.paused.waited_ms(in.client, PauseReason::backing);
    const int64_t begun_ms = peers_.clock.now_ms() - waited_ms,
                  timeout_ms = peers_.clock.request_timeout_ms();
    if (!has_majority) return hold(in, [this, lacking] { return not_current(lacking).none(); });
    if (waited_ms >= kMaxWaitMs || is_overdue(in.client, INT64_MAX)) return in.refuse(too_slow);
    peers_.paused.pause(in.client, PauseReason::backing,
                        [this, &client = in.client, lacking, begun_ms, timeout_ms,
                         topology = peers_.plans.topology().version] {
                            const int64_t now_ms = peers_.clock.now_ms();
                            if (now_ms >= begun_ms + timeout_ms / 4) note_slow_fetches(lacking);
                            return topology != peers_.plans.topology().version ||
                                   not_current(lacking).none() || now_ms >= begun_ms + kMaxWaitMs ||
                                   is_overdue(client, INT64_MAX);
                        });
    return Routed::wait;
}

}  // namespace torc
