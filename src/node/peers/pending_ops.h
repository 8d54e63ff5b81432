// The requests of one worker that wait for peers' answers (bus/bus_op.h), and their deadlines. An operation
// is destroyed when one of its handlers returns true. Handlers may add and remove other operations.
//
// Thread rule: the worker's thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "bus/bus_message.h"
#include "bus/op_table.h"
#include "keyspace/cluster_state/deadline_extensions.h"
#include "node/peers/loop_clock.h"

namespace torc {

class PendingOps {
  public:
    PendingOps(const LoopClock& clock, const DeadlineExtensions& extensions)
        : clock_(clock), extensions_(extensions) {}

    /// Takes the operation and gives it its number. Its on_deadline() is called after `timeout_ms`.
    template <class Op>
    Op& add(std::unique_ptr<Op> op, int64_t timeout_ms) {
        Op& added = *op;
        added.deadline_ms = clock_.now_ms() + timeout_ms;
        table_.add(std::move(op));
        return added;
    }
    bool has(uint64_t op) const { return table_.find(op) != nullptr; }
    /// Null if the operation has ended.
    BusOp* find(uint64_t op) const { return table_.find(op); }
    void prefetch(uint64_t op) const { table_.prefetch(op); }
    void remove(uint64_t op) { table_.erase(op); }
    /// Calls `handle` for the operation, if it still exists.
    void step(uint64_t op, const std::function<bool(BusOp&)>& handle) { deliver(op, handle); }
    void clear() { table_.clear(); }

    /// Hands an ack, read_reply, forward_reply or exchange_reply to its operation. False if it is malformed.
    bool on_answer(NodeId peer, uint64_t link, const BusFrameReader::Message& message);
    /// The link of the acknowledgement that an operation is handling.
    uint64_t answering_link() const { return answering_link_; }
    void on_peer_lost(NodeId peer);

    /// Calls each on_tick(), and returns the operations whose deadline has passed and isn't extended.
    /// `pauses` is Fencing::pauses(): after a pause of this node deadlines are extended, because no peer was
    /// slow.
    std::vector<uint64_t> tick(uint64_t pauses);
    /// Calls on_deadline() of those that still exist.
    void expire(const std::vector<uint64_t>& due);

    /// True if BusOp::delays_handover() holds for any operation.
    bool any_delays_handover(int64_t since_ns) const;
    /// Makes each operation that may hold cells keep `mark` until it ends.
    void keep_until_done(const std::shared_ptr<void>& mark);

  private:
    template <class Handle>
    void deliver(uint64_t op, const Handle& handle) {
        BusOp* const found = table_.find(op);
        if (found != nullptr && handle(*found)) table_.erase(op);
    }

    const LoopClock& clock_;
    const DeadlineExtensions& extensions_;
    OpTable table_;
    uint64_t answering_link_ = 0;
    uint64_t pauses_at_tick_ = 0;
};

}  // namespace torc
