#include "node/routing/leaderless_routers.h"

#include <utility>

#include "base/check.h"
#include "cluster/wire/slots.h"
#include "keyspace/cells/step_commands.h"
#include "node/leaderless/quorum/join_op.h"

namespace torc {

LeaderlessRouters::LeaderlessRouters(const Parts& parts)
    : peers_(parts.peers),
      rules_(parts.rules),
      switch_(peers_),
      keys_(peers_, rules_, parts.forwarder, parts.packer, parts.reconciler, parts.catch_up),
      splitter_(peers_, parts.forwarder),
      slots_(peers_, splitter_, keys_, switch_),
      transactions_(peers_, rules_, parts.forwarder, parts.packer, keys_, slots_, switch_,
                    parts.transactions),
      keyless_(peers_, rules_, parts.forwarder, parts.packer, keys_, parts.renamed) {}

Routed LeaderlessRouters::take(Route route, const RouteInput& in, const CommandFacts& command) {
    if (command.may_touch_any_key && peers_.plans.ring().traits().has_one_coordinator)
        if (const Routed routed = await_all_keys(in); routed != Routed::here) return routed;
    switch (route) {
        case Route::here:
            return in.client.cluster.must_hold ? keyless_.hold(in) : Routed::here;
        case Route::here_in_order:
            return in.client.replies->empty() ? Routed::here : in.wait_for_replies();
        case Route::coordinator:
        case Route::one_coordinator:
            return to_coordinator(in, command.keys);
        case Route::read:
            return slots_.route_read(in, command);
        case Route::split:
            return split(in);
        case Route::written_slot:
            return slots_.route_to_written_slot(in, command.keys);
        case Route::need_one_coordinator:
            return switch_.wait_for_switch(in);
        case Route::whole_keyspace:
            return keyless_.route_whole_keyspace(in);
        case Route::flush:
            return splitter_.route_flush(in);
        case Route::wait:
            return splitter_.route_wait(in);
        case Route::key_counts:
            return keyless_.route_key_counts(in);
        case Route::named_node:
            return keyless_.route_to_named_node(in);
        default:
            TORC_CHECK(!"a route of leaderless keys");
    }
}

/// The policies are applied to the whole command, so that a refusal leaves no part of it done.
Routed LeaderlessRouters::split(const RouteInput& in, PartSender* leaders) {
    if (!keys_.apply_policies(in, rules_.is_write(in))) return Routed::refused;
    return splitter_.route_by_keys(in, leaders);
}

/// Returns Routed::here once the one coordinator may use any key.
Routed LeaderlessRouters::await_all_keys(const RouteInput& in) {
    // A script may have been taken back for a lock from the time when the ring was sharded.
    if (peers_.cluster.has_lock_tables() && std::exchange(in.client.cluster.command.needs_all_slots, false) &&
        peers_.paused.pause(in.client, PauseReason::key_lock, nullptr))
        return Routed::wait;
    return switch_.wait_for_handover(in);
}

Routed LeaderlessRouters::to_coordinator(const RouteInput& in, const KeyFacts& keys) {
    if (runs_queue(in.spec())) return transactions_.route_exec(in, keys);
    if (keys.named.empty()) return keyless_.route_script(in);
    if (in.spec().spread == Spread::watch) return transactions_.route_watch(in, keys);
    const auto slot = slots_.leading_slot(in, keys);
    if (!slot) return slot.error();
    const bool write = keys.has_one_slot ? may_change_data(in.spec()) : keys.written_slot.has_value();
    return keys_.route(in, *slot, KeyRouter::read_or_write(write));
}

Routed LeaderlessRouters::route_step(const RouteInput& in) {
    in.client.cluster.policy = RequestPolicy{.sloppy = SloppyQuorum::no};
    const SlotId slot = key_slot(in.args[kStepTableAt]);
    if ((in.spec().flags & kWrite) != 0) return keys_.route(in, slot, KeyRouter::Access::write);
    const bool needs_quorum =
        (in.spec().flags & kReadsQuorumFirst) != 0 || !peers_.own_copy.is_trusted(shard_of(slot));
    return keys_.route(in, slot, needs_quorum ? KeyRouter::Access::quorum_read : KeyRouter::Access::read);
}

void LeaderlessRouters::fetch_corrupt_keys(const RouteInput& in, ShardId shard) {
    using Slots = ClusterClient::Command::Slots;
    if (Slots& slots = in.client.cluster.command.slots; slots == Slots::read_here) {
        slots = Slots::damaged_here;
        in.client.pause = Pause::retry;
        return in.client.handle->wake();
    }
    const bool write = rules_.is_write(in);
    JoinTerms terms;
    terms.level = write ? Consistency::quorum : peers_.levels.level(in.client, false);
    terms.own_damaged = true;
    in.client.cluster.attempt.joined = false;
    (void)keys_.read_replicas(in, shard, terms, write);
}

}  // namespace torc
