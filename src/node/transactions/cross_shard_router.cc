#include "node/transactions/cross_shard_router.h"

#include "cluster/ring/cell_levels.h"
#include "keyspace/key_refused.h"
#include "node/linearizable/leader/linearizable_client.h"
#include "node/local/dispatch/late_commands.h"
#include "node/routing/walk_admission.h"
#include "node/transactions/cross_shard_transaction.h"

namespace torc {
namespace {

bool watches_in_session(const ClientCore& client) {
    const ClusterClient& state = client.cluster;
    return client.state->watch != nullptr || state.watch.slot >= 0 || state.request.must_watch ||
           (state.linearizable != nullptr && state.linearizable->watch);
}

bool runs_queued_commands(const RouteInput& in) {
    return runs_queue(in.spec()) && in.client.state->in_multi && !in.client.state->multi_failed;
}

/// A transaction may run several times, and its later runs would call the changed function.
bool changes_functions_after_script(const ClientState& client) {
    bool has_script = false;
    return std::ranges::any_of(client.queue, [&](const QueuedCommand& queued) {
        const CommandSpec& spec = *queued.spec;
        has_script |= runs_lua(spec);
        return has_script && (spec.categories & kCatScripting) != 0 && (spec.flags & kWrite) != 0 &&
               !runs_lua(spec);
    });
}

}  // namespace

std::optional<Routed> CrossShardRouter::route(const RouteInput& in) {
    const CommandSpec& spec = in.spec();
    if (spans_keyspace(spec))
        return parts_.peers.plans.ring().state().colocation.moves_keys() ? route_walk_during_move(in)
                                                                         : std::nullopt;
    if ((spec.keys.empty() && !runs_queued_commands(in)) || (spec.flags & kPubsub) != 0) return std::nullopt;
    const std::optional<Routed> routed = route_by_keys(in);
    if (!routed && wants_single_keys) proposer_.count_ordinary_command(in);
    return routed;
}

/// KEYS, DBSIZE and flushes reach the shards at different times, and could miss a key that moves in between.
/// A transaction doesn't, but locks all keys. So they first wait for a move that can be expected to end.
std::optional<Routed> CrossShardRouter::route_walk_during_move(const RouteInput& in) {
    constexpr int64_t kMaxWaitMs = 3000;
    const CommandSpec& spec = in.spec();
    PeerLayer& peers = parts_.peers;
    const bool is_exact_walk =
        spec.spread == Spread::to_nodes && (spec.flags & kLocksRandom) == 0 && !walks_own_share(peers, in);
    if (!in.is_from_client() || (!is_exact_walk && !flushes_keys(spec))) return std::nullopt;
    if (!in.client.replies->empty()) return in.wait_for_replies();
    const auto is_over = [&peers] { return !peers.plans.ring().state().colocation.moves_keys(); };
    if (peers.plans.topology().everybody_is_up(peers.cluster.self) &&
        peers.paused.pause(in.client, PauseReason::ring, is_over, kMaxWaitMs))
        return Routed::wait;
    // A transaction locks the keys of only one level.
    if (has_linearizable_cells(peers.plans.ring()) && !has_only_linearizable_cells(peers.plans.ring()))
        return in.refuse(kTryAfterMove);
    return begin_transaction(in, peers.levels.level(in.client, flushes_keys(spec)));
}

std::optional<Routed> CrossShardRouter::route_by_keys(const RouteInput& in) {
    const CommandSpec& spec = in.spec();
    const RingTable& ring = parts_.peers.plans.ring();
    if (spec.spread == Spread::by_keys && !ring.has_levels() && !ring.state().colocation.is_changing())
        return std::nullopt;
    if (in.client.cluster.request.scripts_cross_slots && parts_.rules.has_scripts(in))
        in.client.cluster.command.needs_all_slots = true;
    // A primary's stream has been split by slot as far as it can be.
    if (!parts_.are_available() || (in.client.state->source_epoch != 0 && !keys_of(in).has_moving))
        return route_without_transactions(in);
    if (spec.spread == Spread::watch) return route_watch(in);
    const Keys keys = keys_of(in);
    if (!crosses_slots(in, keys)) return std::nullopt;

    const bool writes = parts_.rules.is_write(in);
    if (parts_.peers.levels.policies() != nullptr && !router_.keys().apply_policies(in, writes))
        return Routed::refused;
    const Consistency level = parts_.peers.levels.level(in.client, writes);
    if (runs_without_isolation(in, keys, level)) return std::nullopt;
    if (!in.client.replies->empty()) return in.wait_for_replies();
    if (const std::optional<Routed> routed = runs_queue(spec) ? admit_exec(in, keys) : std::nullopt)
        return routed;
    // It has blocked before the ring has changed. From now on its client's node runs it.
    if (may_wait_for_elements(spec) && in.client.cluster.request.source.link != 0) {
        in.client.reply.raw(kCalledReply);
        return Routed::answered;
    }
    return begin_transaction(in, level);
}

Routed CrossShardRouter::begin_transaction(const RouteInput& in, Consistency level) {
    in.client.cluster.command.transaction =
        std::make_shared<CrossShardTransaction>(parts_, in, stronger(level, Consistency::local_quorum));
    return Routed::wait;
}

/// The ring may have had transactions when the connection began to watch.
std::optional<Routed> CrossShardRouter::route_without_transactions(const RouteInput& in) {
    WatchedKeys* const watched = in.client.cluster.watch.keys.get();
    if (watched == nullptr) return std::nullopt;
    watched->is_lost |= in.spec().spread == Spread::watch;
    if (runs_queue(in.spec()) && !watched->has_one_slot) return router_.transactions().abort(in);
    return std::nullopt;
}

std::optional<Routed> CrossShardRouter::route_watch(const RouteInput& in) {
    ClusterClient& state = in.client.cluster;
    if (!in.is_from_client() || in.client.state->in_multi) return std::nullopt;
    if (!state.command.has_watched_versions && !in.client.replies->empty()) return in.wait_for_replies();
    if (state.watch.keys == nullptr) {
        state.watch.keys = std::make_shared<WatchedKeys>();
        state.watch.keys->is_lost = watches_in_session(in.client);
    }
    // This runs again after the versions are read, because the co-location rules may change meanwhile.
    WatchedKeys& watched = *state.watch.keys;
    const Keys keys = keys_of(in);
    if (!watched.slot) watched.slot = keys.slot;
    watched.has_one_slot &= keys.has_one_slot && !keys.has_moving && keys.slot == watched.slot;
    if (!std::exchange(state.command.has_watched_versions, true)) {
        read_watched_versions(parts_, in);
        return Routed::wait;
    }
    if (watched.has_one_slot) return std::nullopt;
    for (const std::string_view key : in.args.subspan(1))
        in.client.state->watched_bytes += key.size() + sizeof(WatchedKeys);
    in.client.state->watched_keys = static_cast<unsigned>(watched.versions.size());
    in.client.reply.ok();
    return Routed::answered;
}

std::optional<Routed> CrossShardRouter::admit_exec(const RouteInput& in, const Keys& keys) {
    TransactionRouter& transactions = router_.transactions();
    if (transactions.refuses_queue(in) || transactions.refuses_size(in)) return Routed::refused;
    if (keys.has_leaderless && keys.has_linearizable) return in.refuse(kMixedLevels);
    if (changes_functions_after_script(*in.client.state))
        return in.refuse(
            "ERR a transaction on several slots can't change functions after it has run a script");
    const WatchedKeys* const watched = in.client.cluster.watch.keys.get();
    if (watched != nullptr ? watched->is_lost : watches_in_session(in.client)) return transactions.abort(in);
    if (holds_back_node_commands(in.client)) return Routed::wait;
    if (TransactionRouter::refuses_forwarding(in)) return Routed::refused;
    return std::nullopt;
}

CrossShardRouter::Keys CrossShardRouter::keys_of(const RouteInput& in) const {
    const RingState& ring = parts_.peers.plans.ring().state();
    Keys keys;
    const auto add = [&](std::string_view key) {
        const SlotId slot = ring.colocation.rules.slot_of(key);
        keys.has_moving |= ring.colocation.is_moving(key);
        keys.has_one_slot &= keys.slot.value_or(slot) == slot;
        keys.slot = slot;
        (ring.linearizable.covers(key) ? keys.has_linearizable : keys.has_leaderless) = true;
    };
    parts_.rules.for_each_key(in, add);
    if (const WatchedKeys* const watched =
            runs_queue(in.spec()) ? in.client.cluster.watch.keys.get() : nullptr) {
        for (const auto& [key, version] : watched->versions) add(key.second);
        keys.has_one_slot &= watched->has_one_slot && (!keys.slot || keys.slot == watched->slot);
    }
    return keys;
}

bool CrossShardRouter::crosses_slots(const RouteInput& in, const Keys& keys) const {
    if (!keys.has_one_slot || keys.has_moving || in.client.cluster.command.needs_all_slots) return true;
    if (!parts_.rules.may_touch_any_key(in)) return false;
    // A script that is taken back on another node would run again without the versions of the watched keys.
    // Without a majority that run fails anyway, while one that stays in its slot may succeed.
    const bool watches = runs_queue(in.spec()) && in.client.cluster.watch.keys != nullptr &&
                         (!keys.slot || keys.has_linearizable ||
                          parts_.has_quorum(shard_of(*keys.slot), Consistency::local_quorum));
    return watches || parts_.rules.queues_walk(in) || CommandRules::must_switch_first(in);
}

bool CrossShardRouter::runs_without_isolation(const RouteInput& in, const Keys& keys,
                                              Consistency level) const {
    const CommandSpec& spec = in.spec();
    if (runs_queue(spec)) return false;
    if (keys.has_leaderless && keys.has_linearizable) return true;
    if (keys.has_moving) return false;
    if (keys.has_leaderless && spec.spread == Spread::by_keys) return true;
    if (keys.has_linearizable || in.client.cluster.command.needs_all_slots ||
        CommandRules::sorts_across_slots(in) || may_wait_for_elements(spec) || runs_lua(spec))
        return false;
    bool has_quorums = true;
    std::optional<SlotId> written;
    for (const KeyPosition& key : parts_.rules.key_positions(spec, in.args)) {
        const SlotId slot = parts_.rules.slot_of(in, in.args[static_cast<size_t>(key.index)]);
        has_quorums &= parts_.has_quorum(shard_of(slot), stronger(level, Consistency::local_quorum));
        if (!may_change_data(spec) || (key.flags & kKeyRO) != 0) continue;
        if (std::exchange(written, slot).value_or(slot) != slot) return false;
    }
    return level == Consistency::one || !has_quorums || !in.is_from_client();
}

}  // namespace torc
