#include "node/routing/admission.h"

#include <fmt/format.h>

#include "base/cluster_errors.h"
#include "base/mutant.h"
#include "commands/db_argument.h"
#include "keyspace/cells/internal_commands.h"
#include "node/local/clients/key_waits.h"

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

/// Behind a forwarded leaderless command, a blocking pop could block that command's retry. And once it
/// blocks, invalidations no longer wait for the replies of earlier reads.
bool may_pop_at_once(const RouteInput& in) {
    const ClusterClient& state = in.client.cluster;
    return (in.spec().categories & kCatStream) == 0 && in.is_from_client() && state.forwards == 0 &&
           state.reads.empty() && !in.client.state->tracking.on.load(std::memory_order_relaxed);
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
    }
    // Requests that took another way, or went by an older topology, must be answered first.
    if (__builtin_expect(state.forwards != 0, 0) && !state.attempt.joined &&
        !state.may_follow(rules_.is_write(in), peers_.plans.topology().version))
        return in.wait_for_replies();
    return in.is_from_client() && !state.attempt.joined ? admit_to_pipeline(in) : Routed::here;
}

inline Routed Admission::admit_to_pipeline(const RouteInput& in) {
    // With a round trip for each push, the cluster would fall behind a primary that it replicates.
    if (concerns_connection_only(in.spec()) || in.client.state->source_epoch != 0) return Routed::here;
    constexpr int64_t kLongestReservationMs = 1000;
    if (holds_for_any(in.client, in.spec(), may_wake_waiters))
        in.client.cluster.may_reserve_until_ms = peers_.clock.now_ms() + kLongestReservationMs;
    PipelineOrder& order = in.client.cluster.pipeline;
    const PipelineStep step = pipeline_step_of(in, rules_, peers_.plans, path_to_leader_);
    // A read of this replica's copy hasn't taken the path to the coordinator. The next ones will.
    if (!in.client.cluster.reads.empty() && peers_.plans.ring().traits().has_one_coordinator && step.path &&
        step.path->to == CommandPath::To::coordinator && step.path->id != peers_.cluster.self) {
        constexpr int64_t kForwardReadsMs = 1000;
        in.client.cluster.forwards_reads_until_ms = peers_.clock.now_ms() + kForwardReadsMs;
        return in.wait_for_replies();
    }
    if (!in.client.replies->empty()) return order.try_add(step) ? Routed::here : in.wait_for_replies();
    order.begin(step);
    return Routed::here;
}

inline Routed Admission::admit_from_client(const RouteInput& in) {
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
