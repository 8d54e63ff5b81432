#include "node/routing/forward_op.h"

#include <fmt/format.h>

#include <utility>

#include "base/cluster_errors.h"
#include "base/mutant.h"
#include "node/local/clients/client_core.h"
#include "node/local/clients/key_waits.h"
#include "node/routing/forwarder.h"

namespace torc {
namespace {

constexpr int64_t kRetryMs = 20;
constexpr int kMaxAttemptsAtLostNode = 50;
/// A write is finished if its reply doesn't follow its receipt within this time. Once a silent coordinator is
/// suspected it gets fenced, and then it is too late.
constexpr int64_t kFinishAfterMs = 100;

}  // namespace

ForwardOp::ForwardOp(PeerLayer& peers, Forwarder& forwarder, ForwardedRequest&& request, NodeId target)
    : peers_(peers),
      forwarder_(forwarder),
      request_(std::move(request)),
      target_(target),
      pauses_(peers.fencing.pauses()),
      sent_ms_(peers.clock.now_ms()) {}

void ForwardOp::start() {
    ClusterCore& cluster = peers_.cluster;
    ForwardMessage message;
    const bool is_relay = origin() != nullptr && origin()->feeder != nullptr;
    message.op = number | (is_relay ? ForwardSource::kRelayBit : 0);
    message.op |= uint64_t{request_.trace.flags} << ForwardSource::kTraceShift;
    message.session = request_.session;
    const uint16_t version = peers_.links.version_of(target_);
    const int64_t left_ms = request_.deadline_ms - peers_.clock.now_ms();
    message.deadline_ms =
        peers_.local.clock().deadline_for(version, peers_.local.deadline_time_ms() + left_ms);
    message.stamp = cluster.stamps.next(peers_.local.wall_ms());
    message.resp3 = request_.resp3;
    message.readonly = request_.readonly;
    message.read_level = request_.read_level;
    message.write_level = request_.write_level;
    message.transaction = request_.transaction;
    message.watches = request_.watches;
    message.relayed = request_.relayed;
    message.local = request_.local;
    if (request_.user && version >= bus_since::kForwardedUser) message.user = *request_.user;
    message.packed = &request_.commands;
    if (request_.finishable) {
        const Peer* const peer = peers_.plans.topology().peer(target_);
        stamp_ = message.stamp;
        incarnation_ = peer == nullptr ? 0 : peer->incarnation;
        epoch_ = peers_.plans.ring().epoch();
    }
    ClusterCounters::add(cluster.counters.forwards_sent);
    if (!peers_.links.send(target_, message)) try_later(peers_.clock.now_ms() + kRetryMs);
}

bool ForwardOp::on_forward_reply(NodeId from, const ForwardReply& reply) {
    if (from != target_) return false;
    switch (reply.status) {
        case BusStatus::done:
            finish(reply.bytes);
            return true;
        case BusStatus::trace:
            peers_.runner.send_trace(request_.trace, reply.bytes);
            return false;
        case BusStatus::elsewhere:
        case BusStatus::later:
        case BusStatus::too_late:
            // Not run there. By then one of us may know a newer ring, or has woken up from a pause that made
            // the message old before it was sent.
            try_later(peers_.clock.now_ms() + kRetryMs);
            return false;
        case BusStatus::blocked:
            is_blocked_ = true;
            request_.adopt_resolved_read(reply.bytes);
            if (const ClientCore* const client = origin()) peers_.runner.report_blocked(*client, reply.bytes);
            return false;
        case BusStatus::called:
            return wait_anew();
        case BusStatus::refused:
        case BusStatus::partly:
        case BusStatus::doubted:  // of merges alone
        case BusStatus::unlike:   // the same
        case BusStatus::concurrent:
            break;
    }
    fail(not_applied_error(kNoReplicas, "the node that coordinates this key refused"));
    return true;
}

void ForwardOp::on_receipt(NodeId from, uint64_t stamp, std::string_view merge) {
    if (!request_.finishable || from != target_ || stamp != stamp_ || !merge_.empty()) return;
    merge_ = forwarder_.buffers().copy_of(merge);
    merge_arrived_ms_ = peers_.clock.now_ms();
}

/// The connection's later reads aren't sent elsewhere meanwhile, because they must see this write.
void ForwardOp::begin_finishing() {
    ClientCore* const client = origin();
    if (merge_.empty() || finisher_ != nullptr || retry_at_ms_ != 0 || client == nullptr) return;
    client->cluster.forwards_astray = true;
    client->cluster.retries.insert(request_.order);
    const WriteFinisher::Baseline baseline{target_, incarnation_, epoch_, pauses_};
    finisher_ = std::make_unique<WriteFinisher>(peers_, number, baseline, *decode_merge(merge_));
}

/// Returns true if the client has its reply. After a failure the target may still answer, unless it is lost.
bool ForwardOp::check_finisher() {
    if (finisher_ == nullptr) return false;
    const WriteFinisher::State state = finisher_->state();
    if (state == WriteFinisher::State::waiting) return false;
    const std::string merge = std::exchange(merge_, {});
    finisher_ = nullptr;
    if (state == WriteFinisher::State::finished) {
        ClusterCounters::add(peers_.cluster.counters.writes_finished);
        finish(decode_write_receipt(decode_merge(merge)->receipt)->reply);
        return true;
    }
    stamp_ = 0;  // late answers must not reach a second finisher
    if (ClientCore* const client = origin()) client->cluster.retries.erase(request_.order);
    return is_target_lost_ && on_deadline();
}

bool ForwardOp::on_ack(NodeId from, const AckMessage& ack) {
    if (finisher_ != nullptr) finisher_->on_answer(from, ack.status);
    return check_finisher();
}

/// The target forgets the wait, and with it the keys that the connection watches there.
void ForwardOp::end_session() {
    (void)peers_.links.send(target_, SessionEnd{request_.session});
    if (ClientCore* const client = origin()) client->cluster.watch.is_lost |= client->cluster.watch.node == target_;
}

/// CLIENT UNBLOCK. Only while the command is known to take nothing.
bool ForwardOp::end_if_unblocked() {
    if (!is_blocked_ || origin() == nullptr) return false;
    const Unblock how = origin()->state->block_status.requested();
    if (how == Unblock::none) return false;
    end_session();
    finish(origin()->unblocked_reply(how));
    return true;
}

bool ForwardOp::wait_anew() {
    if (end_if_unblocked()) return true;
    ClientCore* const client = origin();
    // Of a command that was relayed, where it came from knows whether somebody still waits.
    const bool is_relay = client != nullptr && client->feeder != nullptr;
    if (client != nullptr && !is_relay && !client->port.peer_left()) return retry();
    end_session();
    if (is_relay) finish(kCalledReply);
    return true;
}

void ForwardOp::fail(std::string_view text) {
    finish(fmt::format("-{}\r\n", text));
}

void ForwardOp::finish(std::string_view reply) {
    if (ClientCore* client = origin()) client->cluster.retries.erase(request_.order);
    if (!merge_.empty()) forwarder_.buffers().give_back(std::exchange(merge_, {}));
    request_.done(reply);
}

/// Commands that the connection sends from now on wait until this one is through.
void ForwardOp::try_later(int64_t at_ms) {
    retry_at_ms_ = at_ms;
    ClientCore* client = origin();
    if (client == nullptr) return;
    client->cluster.forwards_astray = true;
    if (request_.order != 0) client->cluster.retries.insert(request_.order);
    if (RetryOrder* const order = forwarder_.retry_order_of(request_)) order->note_returned(request_.place);
}

RetryOrder::Verdict ForwardOp::judge_retry() const {
    const RetryOrder* const order = forwarder_.retry_order_of(request_);
    return order == nullptr ? RetryOrder::Verdict::send
                            : order->judge(request_.place, peers_.plans.topology().version);
}

/// No other node can take over a request for a named one, and WAIT may have no deadline.
bool ForwardOp::is_named_node_gone() const {
    return request_.node != 0 && !request_.waits && request_.attempts > kMaxAttemptsAtLostNode &&
           peers_.links.version_of(target_) == 0;
}

bool ForwardOp::retry() {
    if (peers_.clock.now_ms() >= request_.deadline_ms) {
        // The time that this node stood still isn't the client's fault.
        if (pauses_ == peers_.fencing.pauses() || request_.has_lost_client()) return on_deadline();
        request_.deadline_ms = 0;
    }
    // A client that has left may have gone on, so its command must not begin now. A split write has begun
    // already, and its parts go on until their deadline.
    if (request_.has_lost_client() && !request_.is_part_of_write()) return true;
    if (ClientCore* const client = origin()) {
        std::set<uint64_t>& retries = client->cluster.retries;
        const bool is_first = request_.order == 0 || retries.empty() || *retries.begin() >= request_.order;
        const RetryOrder::Verdict verdict = is_first ? judge_retry() : RetryOrder::Verdict::wait;
        if (verdict != RetryOrder::Verdict::send) {
            try_later(peers_.clock.now_ms());
            if (verdict == RetryOrder::Verdict::wait) return false;
            fail("TRYAGAIN a later command on the same key may have run; this command was not applied");
            return true;
        }
        client->cluster.forwards_astray = true;
        retries.erase(request_.order);
    }
    ++request_.attempts;
    if (is_named_node_gone()) return on_deadline();
    if (RetryOrder* const order = forwarder_.retry_order_of(request_))
        order->note_sent_again(request_.place, peers_.plans.topology().version);
    forwarder_.send(std::move(request_));
    return true;
}

bool ForwardOp::on_peer_lost(NodeId peer) {
    if (peer != target_) return on_ack(peer, {number, BusStatus::refused});
    if (is_blocked_) return wait_anew();
    if (!request_.write || request_.resendable || retry_at_ms_ != 0) return retry();
    is_target_lost_ = true;
    begin_finishing();
    return finisher_ == nullptr ? on_deadline() : check_finisher();
}

bool ForwardOp::on_tick(int64_t now_ms) {
    // Nobody waits any more, and it may be for ever (WAIT).
    if (!request_.write && request_.has_lost_client()) return true;
    if (request_.has_firm_deadline && now_ms >= request_.deadline_ms) return on_deadline();
    if (retry_at_ms_ != 0) return now_ms >= retry_at_ms_ && retry();
    if (!merge_.empty()) {
        if (now_ms >= merge_arrived_ms_ + kFinishAfterMs || is_target_replaced()) begin_finishing();
        return check_finisher();
    }
    if (request_.node != 0 && origin() != nullptr) peers_.runner.pass_unblock(*origin()->state, target_);
    reset_link_if_silent(now_ms);
    const bool must_leave = is_target_replaced() || (is_blocked_ && is_handing_over());
    return end_if_unblocked() || (must_leave && leave_target(now_ms));
}

/// A node that is frozen for so long discards what it has read (invariant 3). A shorter pause costs no error.
void ForwardOp::reset_link_if_silent(int64_t now_ms) {
    constexpr int64_t kSilentMs = PauseWatch::kLimitNs / 1'000'000 + 50;
    if (now_ms < sent_ms_ + kSilentMs || (request_.node != 0 && !request_.write)) return;
    const Peer* const peer = peers_.plans.topology().peer(target_);
    if (peer == nullptr || peer->liveness == Liveness::alive || !has_other_coordinator()) return;
    PeerLink* const link = peers_.links.dialled(target_);
    if (link != nullptr && now_ms >= link->received_ms + kSilentMs) link->socket->reset();
}

/// A suspect is avoided as coordinator.
bool ForwardOp::is_target_replaced() const {
    const Peer* peer = peers_.plans.topology().peer(target_);
    return request_.node == 0 && (peer == nullptr || peer->liveness != Liveness::alive) &&
           has_other_coordinator();
}

/// True if this node is about to stop, or the target has stepped down and waits for its commands to end.
bool ForwardOp::is_handing_over() const {
    const Topology& topology = peers_.plans.topology();
    if (topology.handover == HandoverStage::closing) return true;
    const Peer* const peer = topology.peer(target_);
    return peer != nullptr && peer->stepped_down && (request_.node != 0 || has_other_coordinator());
}

bool ForwardOp::delays_handover(int64_t since_ns) const {
    if (is_handing_over()) return true;
    // A swap of databases waits for pipelines. Parts have no order, and their Gather stands for them.
    if (peers_.plans.ring().state().next_swap && request_.order != 0 && !request_.waits) return true;
    // No command may still be on its way to a key's earlier slot when the key moves.
    if (peers_.plans.ring().state().announces_rules() && request_.order != 0 && !request_.waits &&
        sent_ms_ <= since_ns / 1'000'000)
        return true;
    // A node that has announced its stop runs the pipelines that it already has, before it steps down.
    const Peer* const peer = peers_.plans.topology().peer(target_);
    return peer != nullptr && peer->is_leaving && !request_.waits && request_.node == 0 &&
           sent_ms_ <= since_ns / 1'000'000;
}

bool ForwardOp::has_other_coordinator() const {
    const ShardPlan& plan = peers_.plans.plan(request_.shard);
    const int best = plan.coordinator();
    return best >= 0 && plan.replicas[static_cast<size_t>(best)].id != target_;
}

/// What may be sent twice needn't wait for it. A blocking write has no deadline, and is given that of any write.
bool ForwardOp::leave_target(int64_t now_ms) {
    const bool is_in_doubt = request_.write && !request_.resendable && !is_blocked_;
    if (is_in_doubt && request_.gives_up_on_suspect) return on_deadline();
    if (is_in_doubt && (!request_.waits || now_ms < sent_ms_ + peers_.clock.request_timeout_ms())) return false;
    // A read that can't go elsewhere now may still be answered, as long as the link lives.
    if (!request_.write && judge_retry() != RetryOrder::Verdict::send) return false;
    // Where it waited it mustn't be called any more.
    if (request_.waits) end_session();
    if (is_in_doubt) return on_deadline();
    if (is_blocked_) return wait_anew();
    return retry();
}

bool ForwardOp::on_deadline() {
    if (request_.write && retry_at_ms_ == 0 && !mutant("doubt-forgotten")) {
        ClusterCounters::add(peers_.cluster.counters.in_doubt);
        fail(in_doubt_error("no answer from the node that coordinates its key"));
    } else {
        ClusterCounters::add(peers_.cluster.counters.no_replicas);
        fail("NOREPLICAS no answer in time from the node that coordinates this key");
    }
    return true;
}

}  // namespace torc
