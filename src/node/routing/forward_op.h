// A command on its way to the node that coordinates it, and back. When that node dies a read is sent again,
// if retry_order.h allows it. A write is in doubt (invariant 3), unless it was known to wait for elements
// there, or can be finished from its receipt. A command that didn't run is retried until its deadline.
#pragma once

#include <memory>
#include <string>

#include "bus/bus_op.h"
#include "node/leaderless/quorum/write_finisher.h"
#include "node/peers/peer_layer.h"
#include "node/routing/forwarded_request.h"

namespace torc {

class Forwarder;

class ForwardOp final : public BusOp {
  public:
    ForwardOp(PeerLayer& peers, Forwarder& forwarder, ForwardedRequest&& request, NodeId target);

    /// Without a link to the target nothing is sent, and the request is tried again in a moment.
    void start();

    bool on_forward_reply(NodeId from, const ForwardReply& reply) override;
    void on_receipt(NodeId from, uint64_t stamp, std::string_view merge) override;
    bool on_ack(NodeId from, const AckMessage& ack) override;
    bool on_peer_lost(NodeId peer) override;
    bool on_tick(int64_t now_ms) override;
    bool on_deadline() override;
    bool may_hold_cells() const override { return request_.finishable; }
    NodeId forwarded_to() const override { return target_; }
    bool delays_handover(int64_t since_ns) const override;

  private:
    void try_later(int64_t at_ms);
    bool retry();
    RetryOrder::Verdict judge_retry() const;
    bool is_named_node_gone() const;
    void end_session();
    bool wait_anew();
    bool end_if_unblocked();
    void reset_link_if_silent(int64_t now_ms);
    bool is_target_replaced() const;
    bool has_other_coordinator() const;
    bool is_handing_over() const;
    bool leave_target(int64_t now_ms);
    void begin_finishing();
    bool check_finisher();
    ClientCore* origin() const { return request_.client(); }
    void finish(std::string_view reply);
    void fail(std::string_view text);

    PeerLayer& peers_;
    Forwarder& forwarder_;
    ForwardedRequest request_;
    const NodeId target_;
    const uint64_t pauses_;
    const int64_t sent_ms_;
    bool is_blocked_ = false;  // the target has said so
    int64_t retry_at_ms_ = 0;  // the target asked for it

    // ---- of a finishable write
    uint64_t stamp_ = 0;        // ForwardMessage::stamp
    uint64_t incarnation_ = 0;  // the target's when the write was sent, as is the ring's epoch
    uint64_t epoch_ = 0;
    std::string
        merge_;  // the body of the merge with the receipt; empty before it arrives and if finishing failed
    int64_t merge_arrived_ms_ = 0;
    std::unique_ptr<WriteFinisher> finisher_;
    bool is_target_lost_ = false;
};

}  // namespace torc
