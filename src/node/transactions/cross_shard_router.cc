#include "node/transactions/cross_shard_router.h"

#include "cluster/ring/cell_levels.h"
#include "node/linearizable/leader/linearizable_client.h"
#include "node/local/dispatch/late_commands.h"
#include "node/transactions/cross_shard_transaction.h"

namespace torc {
namespace {

bool watches_in_session(const ClientCore& client) {
    const ClusterClient& state = client.cluster;
    return client.state->watch != nullptr || state.watch.slot >= 0 || state.request.must_watch ||
           (state.linearizable != nullptr && state.linearizable->watch);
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

void CrossShardRouter::add_facts(const RouteInput& in, const RingFacts& ring, CommandFacts& command) {
    const CommandSpec& spec = in.spec();
    const KeyFacts& keys = command.keys;
    if (runs_queue(spec) || spec.spread == Spread::watch) add_watched_keys(in, ring, command);
    if (!ring.mode.has_transactions) return;
    if (command.watches_versions && command.may_touch_any_key && keys.slot)
        command.lacks_quorum = !parts_.has_quorum(shard_of(*keys.slot), Consistency::local_quorum);
    if (keys.has_one_slot || spec.spread != Spread::none) return;
    (void)leaderless_.keys().apply_policies(in, false);
    const Consistency level = parts_.peers.levels.level(in.client, may_change_data(spec));
    command.is_level_one = level == Consistency::one;
    command.lacks_quorum = std::ranges::any_of(keys.named, [&](const KeyFacts::Use& use) {
        return !parts_.has_quorum(shard_of(use.slot), stronger(level, Consistency::local_quorum));
    });
}

void CrossShardRouter::add_watched_keys(const RouteInput& in, const RingFacts& ring,
                                        CommandFacts& command) const {
    command.has_read_versions = in.client.cluster.command.has_watched_versions;
    WatchedKeys* const watched = in.client.cluster.watch.keys.get();
    if (watched == nullptr) return;
    const bool is_exec = runs_queue(in.spec());
    if (!ring.mode.has_transactions) {  // it had them when the connection began to watch
        watched->is_lost |= !is_exec;
        command.watch_is_lost = is_exec && !watched->has_one_slot;
        return;
    }
    command.watches_versions = true;
    command.keys.has_one_slot &= watched->has_one_slot;
    command.keys.add_slot(watched->slot);
    if (!is_exec) return;
    const RingTable& table = parts_.peers.plans.ring();
    for (const auto& [key, version] : watched->versions)
        command.keys.add_watched(table, key.second, table.slot_of(key.second));
}

Routed CrossShardRouter::begin(const RouteInput& in) {
    const bool writes = parts_.rules.is_write(in);
    if (!leaderless_.keys().apply_policies(in, writes)) return Routed::refused;
    if (!in.client.replies->empty()) return in.wait_for_replies();
    if (const std::optional<Routed> routed = runs_queue(in.spec()) ? admit_exec(in) : std::nullopt)
        return *routed;
    // It has blocked before the ring has changed. From now on its client's node runs it.
    if (may_wait_for_elements(in.spec()) && in.client.cluster.request.source.link != 0) {
        in.client.reply.raw(kCalledReply);
        return Routed::answered;
    }
    return begin_transaction(in, parts_.peers.levels.level(in.client, writes));
}

std::optional<Routed> CrossShardRouter::admit_exec(const RouteInput& in) {
    if (changes_functions_after_script(*in.client.state))
        return in.refuse(
            "ERR a transaction on several slots can't change functions after it has run a script");
    const WatchedKeys* const watched = in.client.cluster.watch.keys.get();
    if (watched != nullptr ? watched->is_lost : watches_in_session(in.client))
        return leaderless_.transactions().abort(in);
    if (holds_back_node_commands(in.client)) return Routed::wait;
    if (TransactionRouter::refuses_forwarding(in)) return Routed::refused;
    return std::nullopt;
}

Routed CrossShardRouter::begin_transaction(const RouteInput& in, Consistency level) {
    in.client.cluster.command.transaction =
        std::make_shared<CrossShardTransaction>(parts_, in, stronger(level, Consistency::local_quorum));
    return Routed::wait;
}

/// The command is routed again after the versions are read, because the co-location rules may change
/// meanwhile.
Routed CrossShardRouter::watch(const RouteInput& in, const KeyFacts& keys) {
    ClusterClient& state = in.client.cluster;
    if (!state.command.has_watched_versions && !in.client.replies->empty()) return in.wait_for_replies();
    if (state.watch.keys == nullptr) {
        state.watch.keys = std::make_shared<WatchedKeys>();
        state.watch.keys->slot = keys.named.front().slot;
        state.watch.keys->is_lost = watches_in_session(in.client);
    }
    WatchedKeys& watched = *state.watch.keys;
    watched.has_one_slot &= keys.has_one_slot && !keys.has_moving;
    if (!std::exchange(state.command.has_watched_versions, true)) {
        read_watched_versions(parts_, in);
        return Routed::wait;
    }
    for (const std::string_view key : in.args.subspan(1))
        in.client.state->watched_bytes += key.size() + sizeof(WatchedKeys);
    in.client.state->watched_keys = static_cast<unsigned>(watched.versions.size());
    in.client.reply.ok();
    return Routed::answered;
}

/// A transaction misses no key that moves, but locks all keys. So the command first waits for a move that can
/// be expected to end.
Routed CrossShardRouter::walk_after_move(const RouteInput& in) {
    constexpr int64_t kMaxWaitMs = 3000;
    PeerLayer& peers = parts_.peers;
    if (!in.client.replies->empty()) return in.wait_for_replies();
    const auto is_over = [&peers] { return !peers.plans.ring().state().colocation.moves_keys(); };
    if (peers.plans.topology().everybody_is_up(peers.cluster.self) &&
        peers.paused.pause(in.client, PauseReason::ring, is_over, kMaxWaitMs))
        return Routed::wait;
    // A transaction locks the keys of only one level.
    if (has_linearizable_cells(peers.plans.ring()) && !has_only_linearizable_cells(peers.plans.ring()))
        return in.refuse(kTryAfterMove);
    return begin_transaction(in, peers.levels.level(in.client, flushes_keys(in.spec())));
}

}  // namespace torc
