// Something that waits for answers of other nodes. Each kind is a small class; the coordinator finds it by
// its number and takes it away when done() says so.
#pragma once

#include <cstdint>
#include <memory>

#include "cluster/wire/node_id.h"
#include "bus/bus_message.h"

namespace torc {

class BusOp {
  public:
    virtual ~BusOp() = default;

    // Each returns true when the op is over and may be removed.
    virtual bool on_ack(NodeId, const AckMessage&) { return false; }
    virtual bool on_read_reply(NodeId, const ReadReply&) { return false; }
    virtual bool on_forward_reply(NodeId, const ForwardReply&) { return false; }
    virtual bool on_exchange_reply(NodeId, const ExchangeMessage&) { return false; }
    /// A merge has arrived whose receipt (write_receipt.h) names this op and `stamp`. `merge` is its body.
    virtual void on_receipt(NodeId, uint64_t /*stamp*/, std::string_view /*merge*/) {}
    /// No answer will come from this node any more: its link broke.
    virtual bool on_peer_lost(NodeId) { return false; }
    /// Now and then while it waits, for hedging.
    virtual bool on_tick(int64_t /*now_ms*/) { return false; }
    /// Called as node/peers/background_steps.h was asked to.
    virtual bool on_step() { return false; }
    virtual bool on_deadline() { return true; }
    /// Rounds of early reaping wait for such an op, so it has to end by its deadline.
    virtual bool may_hold_cells() const { return true; }
    /// The node to which the op has forwarded a command; 0 for all other ops.
    virtual NodeId forwarded_to() const { return 0; }
    /// True if coordination must not move before this op has ended or got further. The worker learned of the
    /// move at `since_ns` (monotonic).
    virtual bool delays_handover(int64_t /*since_ns*/) const { return false; }

    uint64_t number = 0;
    int64_t deadline_ms = 0;  // monotonic: then on_deadline() comes, once
    std::shared_ptr<void> mark;  // PeerLayer::mark_work()
};

}  // namespace torc
