#include "node/routing/router.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/mutant.h"
#include "cluster/wire/slots.h"
#include "commands/db_argument.h"
#include "commands/hash/field_removal.h"
#include "keyspace/cells/internal_commands.h"
#include "keyspace/cells/step_commands.h"
#include "keyspace/key_refused.h"
#include "node/leaderless/quorum/join_op.h"
#include "node/local/clients/key_waits.h"
#include "node/routing/pipeline_step.h"
#include "node/routing/walk_admission.h"

namespace torc {
namespace {

/// The bytes of one connection that may be on their way to other nodes. It lies well below
/// BusExecutor::kMaxWaitingBytes, so that no request is turned away while a later one is accepted.
constexpr size_t kMaxForwardedBytes = size_t{4} << 20;

bool uses_data(const CommandSpec& spec) {
    return !spec.keys.empty() || spans_keyspace(spec) || runs_script(spec) || runs_queue(spec);
}

bool may_wake_waiters(const CommandSpec& spec) {
    return may_add_elements(spec) || runs_script(spec);
}

KeyRouter::Access read_or_write(bool write) {
    return write ? KeyRouter::Access::write : KeyRouter::Access::read;
}

}  // namespace

Router::Router(const Parts& parts)
    : peers_(parts.peers),
      rules_(parts.rules),
      switch_(peers_),
      keys_(peers_, rules_, parts.forwarder, parts.packer, parts.reconciler, parts.catch_up),
      splitter_(peers_, parts.forwarder),
      slots_(peers_, rules_, splitter_, keys_, switch_),
      transactions_(peers_, rules_, parts.forwarder, parts.packer, keys_, slots_, switch_,
                    parts.transactions),
      keyless_(peers_, rules_, parts.forwarder, parts.packer, keys_, parts.renamed) {}

Routed Router::route(const RouteInput& in) {
    const CommandSpec& spec = in.spec();
    if (__builtin_expect(peers_.plans.ring().state().next_swap.has_value(), 0))
        if (const Routed admitted = admit_during_swap(in); admitted != Routed::here) return admitted;
    const bool has_levels = peers_.plans.ring().has_levels() || in.client.cluster.linearizable != nullptr;
    if (__builtin_expect(has_levels, 0))
        if (const auto routed = levels_->route_unadmitted(in)) return *routed;
    if ((spec.flags & kInternal) != 0) {
        if (&spec == &kFlushShardCommand) return keys_.route_flush(in);
        if (&spec == &kExpireCommand || &spec == &kRemoveFieldsCommand) return keys_.route_expiry(in);
        in.client.cluster.attempt.is_blind |=
            &spec == &kEvictCommand;  // it must free memory without a majority too
        return (spec.flags & kTransactionStep) != 0 ? route_step(in) : Routed::here;
    }
    if (const Routed admitted = admit(in); __builtin_expect(admitted != Routed::here, 0)) return admitted;
    if (__builtin_expect(
            (spec.flags & (kLocksAll | kLocksScan | kLocksRandom | kCountsKeys | kRunsQueue)) != 0, 0))
        if (const Routed admitted = admit_walks(peers_, in); admitted != Routed::here) return admitted;
    // MGET and the like are split on leaderless keys.
    const bool may_cross_shards =
        in.command.one_key ? spec.spread == Spread::watch : spec.spread != Spread::by_keys || has_levels;
    if (__builtin_expect(may_cross_shards || cross_shard_->wants_single_keys ||
                             peers_.plans.ring().state().colocation.is_changing(),
                         0))
        if (const auto routed = cross_shard_->route(in)) return *routed;
    if (__builtin_expect(has_levels, 0))
        if (const auto routed = levels_->route(in)) return *routed;
    if (__builtin_expect(in.command.one_key && spec.spread != Spread::watch, 1))
        return keys_.route(in, in.command.key.slot, read_or_write((spec.flags & kWrite) != 0));
    if (const Routed admitted = admit_unnamed_keys(in); admitted != Routed::here) return admitted;
    if (spec.spread == Spread::transaction) return transactions_.route_exec(in);
    if (spec.spread == Spread::wait) return splitter_.route_wait(in);
    if (spec.spread == Spread::flush && in.is_from_client()) return splitter_.route_flush(in);
    if (spec.spread == Spread::named_node) return keyless_.route_to_named_node(in);
    if (spans_keyspace(spec)) return keyless_.route_whole_keyspace(in);
    return route_by_keys(in);
}

/// Behind a forwarded leaderless command, a blocking pop could block that command's retry. And once it
/// blocks, invalidations no longer wait for the replies of earlier reads.
static bool may_pop_at_once(const RouteInput& in) {
    const ClusterClient& state = in.client.cluster;
    return (in.spec().categories & kCatStream) == 0 && in.is_from_client() && state.forwards == 0 &&
           state.reads.empty() && !in.client.state->tracking.on.load(std::memory_order_relaxed);
}

/// Returns Routed::here if the command may be routed now.
inline Routed Router::admit(const RouteInput& in) {
    ClusterClient& state = in.client.cluster;
    const ReplyQueue& replies = *in.client.replies;
    if (state.request.deadline_ms != 0 &&
        peers_.is_too_late(state.request.source, state.request.deadline_ms) && !mutant("late-forward-run")) {
        // The forwarding node has told its client that the outcome is in doubt, and the client may have gone
        // on.
        return in.refuse(
            "NOREPLICAS the node that coordinates this key was too late; the command was not applied");
    }
    const bool runs_alone =
        state.waits_elsewhere || (may_wait_for_elements(in.spec()) && !may_pop_at_once(in));
    if (__builtin_expect(runs_alone, 0) && !replies.empty()) return in.wait_for_replies();
    // Replies that the client doesn't read must pile up in its own queue, not in a link that others share.
    if (__builtin_expect(replies.full(), 0)) return in.wait_for_replies();
    peers_.fencing.check_for_pause();
    if (__builtin_expect(peers_.plans.topology().handover != HandoverStage::none, 0) &&
        peers_.handover.holds_during_step_down(in.client, rules_.is_write(in), uses_data(in.spec())))
        return Routed::wait;
    if (in.is_from_client()) {
        if (const Routed admitted = admit_from_client(in); __builtin_expect(admitted != Routed::here, 0))
            return admitted;
    }
    // Requests that took another way, or went by an older topology, must be answered first.
    if (__builtin_expect(state.forwards != 0, 0) && !state.attempt.joined &&
        !state.may_follow(rules_.is_write(in), peers_.plans.topology().version))
        return in.wait_for_replies();
    return in.is_from_client() && !state.attempt.joined ? admit_to_pipeline(in) : Routed::here;
}

inline Routed Router::admit_to_pipeline(const RouteInput& in) {
    // With a round trip for each push, the cluster would fall behind a primary that it replicates.
    if (concerns_connection_only(in.spec()) || in.client.state->source_epoch != 0) return Routed::here;
    constexpr int64_t kLongestReservationMs = 1000;
    if (holds_for_any(in.client, in.spec(), may_wake_waiters))
        in.client.cluster.may_reserve_until_ms = peers_.clock.now_ms() + kLongestReservationMs;
    PipelineOrder& order = in.client.cluster.pipeline;
    const PipelineStep step = pipeline_step_of(in, rules_, peers_.plans, *levels_);
    // A read of this replica's copy hasn't taken the path to the coordinator. The next ones will.
    if (!in.client.cluster.reads.empty() && peers_.plans.ring().decides_as_one() && step.path &&
        step.path->to == CommandPath::To::coordinator && step.path->id != peers_.cluster.self) {
        constexpr int64_t kForwardReadsMs = 1000;
        in.client.cluster.forwards_reads_until_ms = peers_.clock.now_ms() + kForwardReadsMs;
        return in.wait_for_replies();
    }
    if (!in.client.replies->empty()) return order.try_add(step) ? Routed::here : in.wait_for_replies();
    order.begin(step);
    return Routed::here;
}

inline Routed Router::admit_from_client(const RouteInput& in) {
    size_t bytes = 0;
    for (const std::string_view word : in.args) bytes += word.size();
    if (const size_t limit = peers_.links.size_limits().command_bytes; __builtin_expect(bytes > limit, 0)) {
        return in.refuse(fmt::format(
            "ERR a command of {} bytes is too large for a cluster, whose nodes send each other at most {}",
            bytes, limit));
    }
    if (const size_t under_way = in.client.cluster.forwarded_bytes; __builtin_expect(under_way != 0, 0)) {
        if (runs_queue(in.spec())) bytes = in.client.state->queued_bytes;
        if (under_way + bytes + in.args.size() * sizeof(std::string) > kMaxForwardedBytes)
            return in.wait_for_replies();
    }
    // An older release may have joined since the client selected its database.
    if (__builtin_expect(selected_db(*in.client.state) != 0, 0) && !peers_.cluster.databases_enabled.load() &&
        ((in.spec().flags & kReadonly) != 0 || rules_.is_write(in)))
        return in.refuse(kDatabasesNotEnabled);
    if (__builtin_expect(!peers_.cluster.gathered(), 0) && (in.spec().flags & kLoading) == 0)
        return in.refuse(
            "LOADING this node has just started and is looking for the other nodes of its cluster");
    return Routed::here;
}

/// Commands of all databases wait, because a script or transaction may select any.
Routed Router::admit_during_swap(const RouteInput& in) {
    constexpr int64_t kMaxWaitMs = 12'000;  // the swap is aborted before
    // The node's other commands go by cell names.
    const bool uses_database =
        (in.spec().flags & kInternal) != 0 ? &in.spec() == &kFlushShardCommand : uses_data(in.spec());
    const auto is_over = [this, &client = in.client] { return !peers_.handover.must_wait_for_swap(client); };
    if (!uses_database || is_over()) return Routed::here;
    return peers_.paused.pause(in.client, PauseReason::ring, is_over,
                               peers_.wait_within_deadline_ms(in.client, kMaxWaitMs))
               ? Routed::wait
               : in.refuse("TRYAGAIN a SWAPDB is still in progress; the command was not applied");
}

/// Scripts and walks may touch any key. Returns Routed::here if the command may be routed now.
Routed Router::admit_unnamed_keys(const RouteInput& in) {
    if (!rules_.may_touch_any_key(in)) return Routed::here;
    if (peers_.plans.ring().decides_as_one()) {
        // A script may have been taken back for a lock from the time when the ring was sharded.
        if (peers_.cluster.has_lock_tables() &&
            std::exchange(in.client.cluster.command.needs_all_slots, false) &&
            peers_.paused.pause(in.client, PauseReason::key_lock, nullptr))
            return Routed::wait;
        return switch_.wait_for_handover(in);
    }
    // Where no switch is possible, the keyspace judges each key that a pattern of SORT names.
    const bool needs_all_slots = in.client.cluster.command.needs_all_slots || rules_.queues_walk(in) ||
                                 (CommandRules::must_switch_first(in) && switch_.may_switch());
    return needs_all_slots ? switch_.wait_for_one_coordinator(in) : Routed::here;
}

Routed Router::route_step(const RouteInput& in) {
    if (const Routed admitted = admit(in); admitted != Routed::here) return admitted;
    if (peers_.plans.ring().has_levels())
        if (const auto routed = levels_->route(in)) return *routed;
    in.client.cluster.policy = RequestPolicy{.sloppy = SloppyQuorum::no};
    const SlotId slot = key_slot(in.args[kStepTableAt]);
    if ((in.spec().flags & kWrite) != 0) return keys_.route(in, slot, KeyRouter::Access::write);
    const bool needs_quorum =
        (in.spec().flags & kReadsQuorumFirst) != 0 || !peers_.own_copy.is_trusted(shard_of(slot));
    return keys_.route(in, slot, needs_quorum ? KeyRouter::Access::quorum_read : KeyRouter::Access::read);
}

Routed Router::route_by_keys(const RouteInput& in) {
    const CommandSpec& spec = in.spec();
    const bool has_one_coordinator = peers_.plans.ring().decides_as_one();
    const std::span<const KeyPosition> keys = rules_.key_positions(spec, in.args);
    if (keys.empty()) {
        if (spec.gather == GatherKind::key_counts) return keyless_.route_key_counts(in);
        if (runs_script(spec) && has_one_coordinator) return keyless_.route_script(in);
        if ((spec.flags & kPubsub) != 0 && (spec.flags & kChangesConnection) != 0) return Routed::here;
        // A command that replies later by itself, such as BGSAVE, would overtake the replies still to come.
        return (spec.flags & kFast) == 0 && !in.client.replies->empty() ? in.wait_for_replies()
                                                                        : Routed::here;
    }
    const auto slot_of = [&](const KeyPosition& key) {
        return rules_.slot_of(in, in.args[static_cast<size_t>(key.index)]);
    };
    const SlotId slot = slot_of(keys.front());
    const bool one_slot =
        std::ranges::all_of(keys, [&](const KeyPosition& key) { return slot_of(key) == slot; });
    if (spec.spread == Spread::watch) return transactions_.route_watch(in, slot, one_slot);
    // SORT with STORE runs at its destination, and fetches nothing from the source's slot but the source.
    if (const RingTable& ring = peers_.plans.ring();
        !one_slot && !has_one_coordinator &&
        ring.owners(shard_of(slot)).size() < ring.state().members.size() &&
        CommandRules::sorts_across_slots(in))
        return in.refuse(kPatternOfOtherSlot);
    return one_slot ? keys_.route(in, slot, read_or_write(rules_.is_write(in))) : slots_.route(in, keys);
}

void Router::fetch_corrupt_keys(const RouteInput& in, ShardId shard) {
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
