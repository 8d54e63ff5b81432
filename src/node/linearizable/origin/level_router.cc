#include "node/linearizable/origin/level_router.h"

#include <fmt/format.h>

#include "cluster/ring/cell_levels.h"
#include "cluster/wire/cell_name.h"
#include "cluster/wire/slots.h"
#include "commands/errors.h"
#include "keyspace/cells/internal_commands.h"
#include "keyspace/cells/step_commands.h"
#include "keyspace/entries/position_records.h"
#include "node/linearizable/leader/leader_session.h"
#include "node/local/dispatch/refusals.h"

namespace torc {

CommandPath LevelRouter::path_of(ShardId shard) {
    GroupViews& views = parts_.leaders.views();
    const GroupId group = views.group_of(shard);
    if (group != kGroupOfAllShards && views.leadership(group).term.node == parts_.peers.cluster.self)
        return {CommandPath::To::own_groups};
    return {CommandPath::To::group, group};
}

std::optional<Routed> LevelRouter::route_unadmitted(const RouteInput& in) {
    if (LinearizableClient* const state = in.client.cluster.linearizable.get()) {
        if (state->session != nullptr) return state->session->route(in);
        state->running = nullptr;
    }
    if (!is_housekeeping(in.spec()) || &in.spec() == &kFlushShardCommand) return std::nullopt;
    return ring().has_levels() && is_replicated(in.spec()) ? route_own_command(in) : std::nullopt;
}

/// Only the leader expires and evicts. Elsewhere such a command does nothing; its sender will try again.
std::optional<Routed> LevelRouter::route_own_command(const RouteInput& in) {
    KeyFacts keys;
    GroupViews& views = parts_.leaders.views();
    bool has_one_group = true;
    parts_.rules.for_each_key(in, [&](std::string_view name) {
        const SlotId slot = key_slot(name);
        keys.add_watched(ring(), split_cell_name(name).key, slot);
        has_one_group &= views.group_of(shard_of(slot)) == views.group_of(shard_of(*keys.slot));
    });
    if (!keys.has_linearizable && !keys.has_switching) return std::nullopt;
    if (keys.has_leaderless || keys.has_switching || !has_one_group) return Routed::answered;
    const GroupId group = views.group_of(shard_of(*keys.slot));
    const std::optional<LeaderPath> path = parts_.leaders.path(group);
    if (!path || path->link != kLoopbackLink || parts_.leaders.is_congested(group)) return Routed::answered;
    in.client.cluster.entry = {group, path->term, true};
    return Routed::here;
}

/// A step keeps its level during a switch, which waits for it.
std::optional<Routed> LevelRouter::route_step(const RouteInput& in) {
    const std::string_view table = in.args[kStepTableAt];
    if (!is_linearizable_cell(ring(), table)) return std::nullopt;
    (void)linearizable_state(in.client);
    return to_leader_.route(in, key_slot(table));
}

void LevelRouter::add_facts(const RouteInput& in, CommandFacts& command) const {
    LinearizableClient& state = linearizable_state(in.client);
    const std::optional<LinearizableClient::Watch>& watch = state.watch;
    KeyFacts& keys = command.keys;
    command.wrote_linearizable = !state.wrote_in.empty();
    if (in.spec().spread == Spread::watch) {
        if (!watch && !command.watches_on_coordinator) state.watched_in_epoch = ring().epoch();
        if (watch && keys.has_linearizable) keys.add_slot(watch->slot);
    }
    if (!runs_queue(in.spec())) return;
    const bool watches_leaderless =
        command.watches_on_coordinator ||
        (!watch && (in.client.state->watch != nullptr || in.client.cluster.request.must_watch));
    if (!watch && !watches_leaderless) return;
    if (watch) keys.add_slot(watch->slot);
    keys.has_linearizable |= watch.has_value();
    keys.has_leaderless |= watches_leaderless;
    // The levels may be mixed only because watched keys have been switched. A watch doesn't survive that.
    const bool is_mixed =
        keys.has_leaderless && (keys.has_linearizable || has_only_linearizable_cells(ring()));
    command.watch_is_lost |=
        (watch && !has_linearizable_cells(ring())) || (is_mixed && state.watched_in_epoch != ring().epoch());
}

Routed LevelRouter::route_to_leader(const RouteInput& in, SlotId slot) {
    if (!parts_.leaderless.keys().apply_policies(in, parts_.rules.is_write(in))) return Routed::refused;
    if (__builtin_expect(runs_queue(in.spec()), 0)) return to_leader_.route_exec(in, slot);
    if (__builtin_expect(in.spec().spread == Spread::watch, 0)) return to_leader_.route_watch(in, slot);
    return to_leader_.route(in, slot);
}

Routed LevelRouter::route_wait(const RouteInput& in) {
    const LinearizableClient& state = *in.client.cluster.linearizable;
    if (!in.client.replies->empty()) return in.wait_for_replies();
    std::vector<ShardId> shards(state.wrote_in.size());  // their groups may have changed since the write
    std::ranges::transform(state.wrote_in, shards.begin(), first_shard_of);
    return parts_.leaderless.splitter().route_wait(in, shards, state.wrote_leaderless_keys, &to_leader_);
}

Routed LevelRouter::route_flush_part(const RouteInput& in) {
    const ShardSet& shards = *in.client.cluster.request.walked_shards;
    if (shards.count() != 1) return in.refuse("ERR no such shard");
    if (ring().state().level_switch) return wait_for_ring(in);
    if (ring().state().linearizable.empty()) return in.refuse(kSwitchTakesLong);
    ShardId shard = 0;
    while (!shards[shard]) ++shard;
    return to_leader_.route_flush_part(in, shard);
}

Routed LevelRouter::admit_leaderless(const RouteInput& in, const CommandFacts& command) {
    LinearizableClient& state = *in.client.cluster.linearizable;
    const bool walks = walks_keys(in.spec()) || command.queues_walk;
    // A walk would overtake the connection's commands on linearizable keys.
    if (state.unanswered != 0 && walks) return in.wait_for_replies();
    const bool uses_keys = walks || command.may_touch_any_key || !command.keys.named.empty();
    if (uses_keys && holds_for_any(in.client, in.spec(), may_change_data)) state.wrote_in.clear();
    return Routed::here;
}

Routed LevelRouter::wait_for_one_group(const RouteInput& in) {
    const CoordinatorSwitch& coordinators = parts_.leaderless.coordinator_switch();
    if (coordinators.may_switch())
        parts_.peers.cluster.switch_request.make(upper_case(in.spec().name));
    else if (!ring().state().level_switch)
        return in.refuse(fmt::format("{}. {}", errors::kCrossSlot, coordinators.remedy()));
    return wait_for_ring(in);
}

Routed LevelRouter::wait_for_ring(const RouteInput& in) {
    PausedClients& paused = parts_.peers.paused;
    const auto is_over = [this, epoch = ring().epoch()] { return ring().epoch() != epoch; };
    const int64_t timeout_ms = kLevelSwitchTimeoutMs - paused.waited_ms(in.client, PauseReason::leader);
    return paused.pause(in.client, PauseReason::ring, is_over, timeout_ms) ? Routed::wait
                                                                           : in.refuse(kSwitchTakesLong);
}

}  // namespace torc
