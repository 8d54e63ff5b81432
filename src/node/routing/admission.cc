#include "node/routing/admission.h"

#include <fmt/format.h>

#include <memory>
#include <utility>

#include "base/cluster_errors.h"
#include "base/mutant.h"
#include "commands/db_argument.h"
#include "keyspace/cells/internal_commands.h"
#include "node/local/clients/key_waits.h"
#include "node/routing/hold_queue.h"

namespace torc {
namespace {

/// The bytes of one connection that may be on their way to other nodes. It lies well below
/// BusExecutor::kMaxWaitingBytes, so that no request is turned away while a later one is accepted.
constexpr size_t kMaxForwardedBytes = size_t{4} << 20;

/// The load that a thread's clients may have in flight before each is limited to its share. A command weighs
/// its bytes and kWordLoad for each word, so the window holds about 1,300 small SETs. Once it has run, it
/// weighs at least what it replicates or may have to repair.
constexpr size_t kWindow = size_t{4} << 20, kWordLoad = 1024;
constexpr size_t kWindowOfSeveralDatacenters = 8 * kWindow;

bool uses_data(const CommandSpec& spec) {
    return !spec.keys.empty() || spans_keyspace(spec) || runs_script(spec) || runs_queue(spec);
}

bool may_wake_waiters(const CommandSpec& spec) {
    return may_add_elements(spec) || runs_script(spec);
}

/// True for a command that uses only the keys that it names, and replies without waiting for another client.
bool is_plain(const RouteInput& in) {
    const CommandSpec& spec = in.spec();
    return (in.command.one_key || spec.spread == Spread::by_keys) &&
           (spec.flags & (kWrite | kReadonly)) != 0 && !runs_script(spec) && !may_wait_for_elements(spec);
}

bool is_message(const RouteInput& in, const PipelineStep& step) {
    return (in.spec().flags & kPublishes) != 0 && !step.path;
}

/// Behind a forwarded leaderless command, a blocking pop could block that command's retry. And once it
/// blocks, invalidations no longer wait for the replies of earlier reads.
bool may_pop_at_once(const RouteInput& in) {
    const ClusterClient& state = in.client.cluster;
    return (in.spec().categories & kCatStream) == 0 && in.is_from_client() && state.forwards == 0 &&
           state.held == nullptr && state.reads.empty() &&
           !in.client.state->tracking.on.load(std::memory_order_relaxed);
}

}  // namespace

Routed Admission::admit(const RouteInput& in) {
    ClusterClient& state = in.client.cluster;
    const ReplyQueue& replies = *in.client.replies;
    if (state.request.deadline_ms != 0 &&
        peers_.is_too_late(state.request.source, state.request.deadline_ms) && !mutant("late-forward-run")) {
        // The forwarding node has told its client that the outcome is in doubt, and the client may have gone
        // on.
        return in.refuse(not_applied_error(kNoReplicas, "the node that coordinates this key was too late"));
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
    } else if (__builtin_expect(replies.load() >= kWindow, 0)) {
        // The client's node knows only the size of the commands.
        return pause_until(in, [&replies] { return replies.load() < kWindow; });
    }
    if (__builtin_expect(state.forwards != 0, 0) && !state.attempt.joined) {
        const bool write = rules_.is_write(in);
        const bool needs_data = uses_data(in.spec()) || in.spec().spread == Spread::wait;
        // Requests that took another way, or went by an older topology, must be answered first.
        if (!state.may_follow(write, peers_.plans.topology().version) ||
            (state.must_queue_here(write) && needs_data && !is_plain(in)))
            return in.wait_for_replies();
    }
    if (!replies.empty() && rules_.is_write(in)) state.last_write_reply = replies.next_number();
    return in.is_from_client() && !state.attempt.joined ? admit_to_pipeline(in) : Routed::here;
}

Routed Admission::admit_to_replicas(const RouteInput& in) {
    const ClusterClient& state = in.client.cluster;
    const auto has_room = [this, is_large = state.is_large_writer, is_entry = state.entry.is_set()] {
        return is_entry ? peers_.windows.has_room_for_entry(is_large) : peers_.windows.has_room(is_large);
    };
    // Merges must never wait, since their senders' windows depend on them.
    const bool is_own_work = (in.spec().flags & (kInternal | kTransactionStep)) == kInternal;
    if (is_own_work || !rules_.is_write(in) || has_room()) return Routed::here;
    // A pause discards the quorum read that came first, and the window may be full again after the next one.
    const PauseTimes* const pauses = state.command.pauses.get();
    if (state.attempt.joined && pauses != nullptr && (*pauses)[static_cast<size_t>(PauseReason::overload)])
        return Routed::here;
    return pause_until(in, has_room);
}

/// Each connection may have one command in flight, so many of them could fill the link to a coordinator.
Routed Admission::admit_large_command(const RouteInput& in) {
    NodeId full = 0;
    const auto check = [&](ShardId shard) {
        const NodeId node = remote_coordinator_of(peers_.plans.plan(shard));
        if (peers_.links.is_congested(node)) full = node;
    };
    rules_.for_each_key(in, [&](std::string_view key) { check(shard_of(rules_.slot_of(in, key))); });
    if (peers_.plans.ring().traits().has_one_coordinator && uses_data(in.spec())) check(0);
    if (full == 0) return Routed::here;
    return pause_until(in, [this, full, version = peers_.plans.topology().version] {
        return !peers_.links.is_congested(full) || peers_.plans.topology().version != version;
    });
}

/// The wait needs no limit: the bytes before it are answered, time out, or go with their link.
Routed Admission::pause_until(const RouteInput& in, PausedClients::Condition has_room) {
    (void)peers_.paused.pause(in.client, PauseReason::overload, std::move(has_room));
    return Routed::wait;
}

inline Routed Admission::admit_to_pipeline(const RouteInput& in) {
    // With a round trip for each push, the cluster would fall behind a primary that it replicates.
    if (concerns_connection_only(in.spec()) || in.client.state->source_epoch != 0) return Routed::here;
    constexpr int64_t kLongestReservationMs = 1000;
    ClusterClient& state = in.client.cluster;
    if (holds_for_any(in.client, in.spec(), may_wake_waiters))
        state.may_reserve_until_ms = peers_.clock.now_ms() + kLongestReservationMs;
    const PipelineStep step = pipeline_step_of(in, rules_, peers_.plans, path_to_leader_);
    // A read of this replica's copy hasn't taken the path to the coordinator. The next ones will.
    if (!state.reads.empty() && peers_.plans.ring().traits().has_one_coordinator && step.path &&
        step.path->to == CommandPath::To::coordinator && step.path->id != peers_.cluster.self) {
        constexpr int64_t kForwardReadsMs = 1000;
        state.forwards_reads_until_ms = peers_.clock.now_ms() + kForwardReadsMs;
        return in.wait_for_replies();
    }
    if (in.client.replies->empty()) {
        state.pipeline.begin(step);
        return __builtin_expect(awaits_held_messages(in), 0) ? Routed::wait : Routed::here;
    }
    const Turn turn = turn_of(in, step);
    if (turn == Turn::after_replies) return in.wait_for_replies();
    state.must_hold = turn == Turn::held;
    // A held message is ordered by the queue alone, so that the writes around it stay on one path.
    if (!state.must_hold || !is_message(in, step)) state.pipeline.add(step);
    if (state.must_hold && (state.held == nullptr || state.held->empty()))
        state.held = std::make_shared<HoldQueue>(peers_.plans.topology().version);
    if (state.held == nullptr) return Routed::here;
    state.held->note_step(step, in.client.replies->next_number());
    if (!state.must_hold && state.held->has_messages() && rules_.is_write(in))
        state.held->note_passed_messages(rules_.held_messages());
    return Routed::here;
}

/// For a command that finds others in flight.
inline Admission::Turn Admission::turn_of(const RouteInput& in, const PipelineStep& step) const {
    const ClusterClient& state = in.client.cluster;
    const bool is_admitted = state.pipeline.admits(step);
    const HoldQueue* const held = state.held.get();
    if (__builtin_expect(held == nullptr || held->empty(), 1))
        return is_admitted ? Turn::now : may_be_held(in, step) ? Turn::held : Turn::after_replies;
    if (held->is_full() || held->topology() != peers_.plans.topology().version) return Turn::after_replies;
    if (may_be_held(in, step)) return Turn::held;
    if (!is_admitted || !is_plain(in) || may_add_elements(in.spec())) return Turn::after_replies;
    // The command's event or invalidation would arrive before the message.
    if (held->has_messages() && rules_.may_notify()) return Turn::after_replies;
    if (held->has_only_messages()) return Turn::now;
    if (!in.command.one_key || peers_.plans.ring().has_levels()) return Turn::after_replies;
    return held->has_path(step.path->id) ? Turn::held : Turn::now;
}

/// True for PUBLISH, and for a push to a coordinator that has only some of the keys.
bool Admission::may_be_held(const RouteInput& in, const PipelineStep& step) const {
    // A publisher that listens gets its own message before the reply.
    if (is_message(in, step)) return !is_listening(*in.client.state);
    const RingTable& ring = peers_.plans.ring();
    return may_add_elements(in.spec()) && is_plain(in) && !ring.traits().has_one_coordinator &&
           !ring.has_levels() && !ring.state().colocation.is_changing() && step.path->id != 0;
}

/// Returns true if it has paused a command that subscribes or unsubscribes.
inline bool Admission::awaits_held_messages(const RouteInput& in) {
    if (!changes_subscriptions(in.spec()) ||
        std::exchange(in.client.cluster.command.has_awaited_messages, true))
        return false;
    const HeldMessages& messages = rules_.held_messages();
    const auto is_over = [&messages, end = messages.next_number()] { return !messages.has_any_before(end); };
    return !is_over() &&
           peers_.paused.pause(in.client, PauseReason::message, is_over, peers_.clock.request_timeout_ms());
}

/// A connection that has nothing in flight may always send, so it only ever waits for its own replies.
inline bool Admission::fits_window(const RouteInput& in, size_t bytes) const {
    ReplyQueue& replies = *in.client.replies;
    const bool may_never_end = may_wait_for_elements(in.spec()) || in.spec().spread == Spread::wait;
    const size_t words = in.args.size() + (runs_queue(in.spec()) ? in.client.state->queue.size() : 0);
    const size_t load = may_never_end ? 0 : bytes + words * kWordLoad;
    replies.expect_load(load);
    const size_t all = in.client.thread.load;
    if (__builtin_expect(all < kWindow, 1) || replies.load() == 0) return true;
    const size_t window =
        peers_.plans.ring().state().has_several_datacenters() ? kWindowOfSeveralDatacenters : kWindow;
    // While connections are still arriving, their shares add up to more than the window.
    return all < window ||
           (all < 2 * window && replies.load() + load <= window / peers_.local.clients().size());
}

inline Routed Admission::admit_from_client(const RouteInput& in) {
    size_t bytes = 0;
    for (const std::string_view word : in.args) bytes += word.size();
    if (const size_t limit = peers_.links.size_limits().command_bytes; __builtin_expect(bytes > limit, 0)) {
        return in.refuse(fmt::format(
            "ERR a command of {} bytes is too large for a cluster, whose nodes send each other at most {}",
            bytes, limit));
    }
    if (runs_queue(in.spec())) bytes = in.client.state->queued_bytes;
    if (__builtin_expect(!fits_window(in, bytes), 0)) {
        in.client.read_size = ClientCore::kSmallRead;  // the rest of its burst stays in the socket
        return in.wait_for_replies();
    }
    if (__builtin_expect(bytes >= kLargeMessageBytes, 0) && admit_large_command(in) == Routed::wait)
        return Routed::wait;
    const size_t under_way = in.client.cluster.forwarded_bytes;
    if (under_way != 0 && under_way + bytes + in.args.size() * sizeof(std::string) > kMaxForwardedBytes)
        return in.wait_for_replies();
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
Routed Admission::admit_during_swap(const RouteInput& in) {
    constexpr int64_t kMaxWaitMs = 12'000;  // the swap is aborted before
    // The node's other commands go by cell names.
    const bool uses_database =
        (in.spec().flags & kInternal) != 0 ? &in.spec() == &kFlushShardCommand : uses_data(in.spec());
    const auto is_over = [this, &client = in.client] { return !peers_.handover.must_wait_for_swap(client); };
    if (!uses_database || is_over()) return Routed::here;
    return peers_.paused.pause(in.client, PauseReason::ring, is_over,
                               peers_.wait_within_deadline_ms(in.client, kMaxWaitMs))
               ? Routed::wait
               : in.refuse(not_applied_error(kTryAgain, "a SWAPDB is still in progress"));
}

}  // namespace torc
