#include "node/linearizable/origin/level_router.h"

#include <fmt/format.h>

#include "cluster/ring/cell_levels.h"
#include "cluster/wire/cell_name.h"
#include "cluster/wire/slots.h"
#include "commands/errors.h"
#include "keyspace/cells/internal_commands.h"
#include "keyspace/cells/step_commands.h"
#include "keyspace/entries/position_records.h"
#include "keyspace/key_refused.h"
#include "node/linearizable/leader/leader_session.h"
#include "node/local/dispatch/refusals.h"
#include "node/routing/walk_admission.h"

namespace torc {

void LevelRouter::Keys::add(KeyLevel level, SlotId key_slot) {
    has_linearizable |= level == KeyLevel::linearizable;
    has_leaderless |= level == KeyLevel::leaderless;
    has_switching |= level == KeyLevel::switching;
    if (!slot) slot = key_slot;
    has_one_slot &= *slot == key_slot;
}

bool LevelRouter::has_one_group_of_all_keys() const {
    return ring().state().has_one_group && ring().state().linearizable.covers_all();
}

LevelRouter::Keys LevelRouter::keys_of(const RouteInput& in) const {
    Keys keys;
    if (in.command.one_key)
        keys.add(ring().level_of(in.command.key.bytes), in.command.key.slot);
    else
        parts_.rules.for_each_key(
            in, [&](std::string_view key) { keys.add(ring().level_of(key), parts_.rules.slot_of(in, key)); });
    return keys;
}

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
    Keys keys;
    GroupViews& views = parts_.leaders.views();
    bool has_one_group = true;
    parts_.rules.for_each_key(in, [&](std::string_view name) {
        const SlotId slot = key_slot(name);
        keys.add(ring().level_of(split_cell_name(name).key), slot);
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

std::optional<Routed> LevelRouter::route(const RouteInput& in) {
    LinearizableClient& state = linearizable_state(in.client);
    const CommandSpec& spec = in.spec();
    if (__builtin_expect(runs_queue(spec), 0)) return route_exec(in);
    // A step keeps its level during a switch, which waits for it.
    if (__builtin_expect((spec.flags & kTransactionStep) != 0, 0)) {
        const std::string_view table = in.args[kStepTableAt];
        return is_linearizable_cell(ring(), table) ? std::optional(to_leader_.route(in, key_slot(table)))
                                                   : std::nullopt;
    }
    const bool is_watch = spec.spread == Spread::watch;
    if (is_watch && in.client.state->in_multi) return Routed::here;  // the command reports the error
    Keys keys = keys_of(in);
    if (!keys.slot) return route_without_keys(in);
    if (__builtin_expect(is_watch, 0)) state.watched_in_epoch = ring().epoch();
    if (const auto& watch = state.watch; is_watch && watch && keys.has_linearizable)
        keys.add(KeyLevel::linearizable, watch->slot);
    return route_by_keys(in, keys);
}

std::optional<Routed> LevelRouter::route_by_keys(const RouteInput& in, const Keys& keys) {
    const CommandSpec& spec = in.spec();
    if (keys.has_switching) return wait_for_ring(in);
    if (!keys.has_linearizable) return leave_to_leaderless(in);
    const bool has_one_group = ring().state().has_one_group;
    const bool is_split = !has_one_group && !keys.has_one_slot && spec.spread == Spread::by_keys &&
                          (keys.has_leaderless || !parts_.router.coordinator_switch().may_switch());
    if (keys.has_leaderless && !is_split) return in.refuse(kMixedLevels);
    if (parts_.peers.levels.policies() != nullptr &&
        !parts_.router.keys().apply_policies(in, parts_.rules.is_write(in)))
        return Routed::refused;
    if (is_split) return parts_.router.splitter().route_by_keys(in, &to_leader_);
    if (!has_one_group &&
        (!keys.has_one_slot || in.client.cluster.command.needs_all_slots || parts_.rules.queues_walk(in) ||
         (CommandRules::must_switch_first(in) && parts_.router.coordinator_switch().may_switch())))
        return wait_for_one_group(in);
    if (__builtin_expect(runs_queue(spec), 0)) return to_leader_.route_exec(in, *keys.slot);
    if (__builtin_expect(spec.spread == Spread::watch, 0)) return to_leader_.route_watch(in, *keys.slot);
    return to_leader_.route(in, *keys.slot);
}

std::optional<Routed> LevelRouter::route_without_keys(const RouteInput& in) {
    const CommandSpec& spec = in.spec();
    const RingState& state = ring().state();
    if (spec.spread == Spread::wait) return route_wait(in);
    if (const auto& shards = in.client.cluster.request.walked_shards; shards != nullptr && flushes_keys(spec))
        return route_flush_part(in, *shards);
    // A peer that asks for the keys of this node has split the walk already.
    const bool is_whole_walk =
        walks_keys(spec) && in.is_from_client() && (flushes_keys(spec) || !walks_own_share(parts_.peers, in));
    if (!is_whole_walk && !runs_script(spec))
        return walks_keys(spec) ? leave_to_leaderless(in) : std::nullopt;
    if (state.level_switch && (flushes_keys(spec) || runs_script(spec) || has_one_group_of_all_keys()))
        return wait_for_ring(in);
    if (has_one_group_of_all_keys()) return to_leader_.route(in, 0);
    if (flushes_keys(spec) && !state.linearizable.empty())
        return parts_.router.splitter().route_flush(in, &to_leader_);
    if (in.client.cluster.command.needs_all_slots && state.linearizable.covers_all())
        return wait_for_one_group(in);
    return leave_to_leaderless(in);
}

std::optional<Routed> LevelRouter::route_wait(const RouteInput& in) {
    const LinearizableClient& state = *in.client.cluster.linearizable;
    if (state.wrote_in.empty() || ring().state().linearizable.empty()) return std::nullopt;
    if (!in.client.replies->empty()) return in.wait_for_replies();
    std::vector<ShardId> shards(state.wrote_in.size());  // their groups may have changed since the write
    std::ranges::transform(state.wrote_in, shards.begin(), first_shard_of);
    return parts_.router.splitter().route_wait(in, shards, state.wrote_leaderless_keys, &to_leader_);
}

Routed LevelRouter::route_flush_part(const RouteInput& in, const ShardSet& shards) {
    if (shards.count() != 1) return in.refuse("ERR no such shard");
    if (ring().state().level_switch) return wait_for_ring(in);
    if (ring().state().linearizable.empty()) return in.refuse(kSwitchTakesLong);
    ShardId shard = 0;
    while (!shards[shard]) ++shard;
    return to_leader_.route_flush_part(in, shard);
}

std::optional<Routed> LevelRouter::route_exec(const RouteInput& in) {
    const ClientState& client = *in.client.state;
    if (!client.in_multi || client.multi_failed) return Routed::here;
    TransactionRouter& transactions = parts_.router.transactions();
    const RingState& state = ring().state();
    const std::optional<LinearizableClient::Watch>& watch = in.client.cluster.linearizable->watch;
    if (watch && state.linearizable.empty()) return transactions.abort(in);
    const ClusterClient& cluster = in.client.cluster;
    const bool watches_leaderless =
        cluster.watch.slot >= 0 || (!watch && (client.watch != nullptr || cluster.request.must_watch));
    Keys keys = keys_of(in);
    if (watch) keys.add(KeyLevel::linearizable, watch->slot);
    keys.has_leaderless |= watches_leaderless;
    const bool flushes = holds_for_any(in.client, in.spec(), flushes_keys);
    if (flushes || (!keys.slot && parts_.rules.may_touch_any_key(in))) {
        if (state.level_switch) return wait_for_ring(in);
        if (flushes && !state.linearizable.empty() && !state.linearizable.covers_all())
            return in.refuse(kMixedLevels);
        const bool needs_all_slots =
            in.client.cluster.command.needs_all_slots || parts_.rules.queues_walk(in) ||
            (CommandRules::must_switch_first(in) && parts_.router.coordinator_switch().may_switch());
        if (!keys.slot && state.linearizable.covers_all() && (state.has_one_group || needs_all_slots))
            keys.add(KeyLevel::linearizable, 0);
    }
    // The levels may be mixed only because watched keys have been switched. A watch doesn't survive that.
    if (keys.has_linearizable && keys.has_leaderless && (watch || watches_leaderless) &&
        cluster.linearizable->watched_in_epoch != state.epoch)
        return transactions.abort(in);
    if (keys.has_linearizable && (transactions.refuses_queue(in) || transactions.refuses_size(in)))
        return Routed::refused;
    return route_by_keys(in, keys);
}

std::optional<Routed> LevelRouter::leave_to_leaderless(const RouteInput& in) {
    LinearizableClient& state = *in.client.cluster.linearizable;
    // A walk would overtake the connection's commands on linearizable keys.
    if (state.unanswered != 0 && (walks_keys(in.spec()) || parts_.rules.queues_walk(in)))
        return in.wait_for_replies();
    if (!state.wrote_in.empty() && parts_.rules.is_write(in)) state.wrote_in.clear();
    return std::nullopt;
}

Routed LevelRouter::wait_for_one_group(const RouteInput& in) {
    const CoordinatorSwitch& coordinators = parts_.router.coordinator_switch();
    if (coordinators.may_switch())
        parts_.peers.cluster.switch_request.make(upper_case(in.spec().name));
    else if (!ring().state().level_switch)
        return in.refuse(fmt::format("{}. {}", errors::kCrossSlot, coordinators.remedy()));
    return wait_for_ring(in);
}

/// Pauses the command until the ring's next step.
Routed LevelRouter::wait_for_ring(const RouteInput& in) {
    PausedClients& paused = parts_.peers.paused;
    const auto is_over = [this, epoch = ring().epoch()] { return ring().epoch() != epoch; };
    const int64_t timeout_ms = kLevelSwitchTimeoutMs - paused.waited_ms(in.client, PauseReason::leader);
    return paused.pause(in.client, PauseReason::ring, is_over, timeout_ms) ? Routed::wait
                                                                           : in.refuse(kSwitchTakesLong);
}

}  // namespace torc
