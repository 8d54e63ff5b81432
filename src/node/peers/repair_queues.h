// Keeps the large messages of repairs out of a link that is full (docs/internals/pipelines.md, "Overload").
// Many repairs may begin at once, and none knows its size beforehand. Their messages wait here in their
// order, and all others pass them.
//
// Thread rule: the worker's thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>

#include "node/peers/peer_links.h"
#include "node/peers/pending_ops.h"
#include "node/peers/queue_watch.h"

namespace torc {

class RepairQueues {
  public:
    RepairQueues(ClusterCore& cluster, PeerLinks& links, const PendingOps& ops, const LoopClock& clock)
        : cluster_(cluster), links_(links), ops_(ops), clock_(clock) {}

    /// As PeerLinks::send(). A request that has to wait is dropped when its operation ends, because only that
    /// keeps the deletions of its cells from being purged. `extra` is for append_message().
    template <class Message, class... Extra>
    bool send(NodeId to, const Message& message, Extra... extra) {
        links_.flush_batches();
        PeerLink* const link = links_.dialled(to);
        return link != nullptr && append(*link, message.op, message, extra...);
    }
    /// Returns false if the message is too large for the link.
    template <class Message, class... Extra>
    bool answer(PeerLink& link, const Message& message, Extra... extra) {
        return append(link, kNoOp, message, extra...);
    }

    /// Passes messages on to the links that have drained.
    void end_turn() {
        if (__builtin_expect(!queues_.empty(), 0)) release();
    }
    /// This node counts as busy while a link and its queue are long and slow, but move.
    void on_timer();

  private:
    static constexpr uint64_t kNoOp = 0;

    struct Waiting {
        uint64_t op = kNoOp;
        std::string message;
    };
    struct Queue {
        std::deque<Waiting> messages;
        /// Other senders may keep the link full. So some messages leave whenever it has sent up to this byte.
        int64_t turn_at = 0;
    };

    template <class Message, class... Extra>
    bool append(PeerLink& link, uint64_t op, const Message& message, Extra... extra) {
        if (has_room(link) && !queues_.contains(link.number))
            return links_.append_if_it_fits(link, message, extra...);
        Waiting waiting{op, {}};
        append_message(waiting.message, message, extra...);
        return add(link, std::move(waiting));
    }
    static bool has_room(const PeerLink& link);
    bool is_wanted(const Waiting& waiting) const { return waiting.op == kNoOp || ops_.has(waiting.op); }
    bool add(PeerLink& link, Waiting waiting);
    void release();
    void release(PeerLink& link, Queue& queue);

    ClusterCore& cluster_;
    PeerLinks& links_;
    const PendingOps& ops_;
    const LoopClock& clock_;
    std::map<LinkNumber, Queue> queues_;
    std::map<LinkNumber, QueueWatch> watches_;
};

}  // namespace torc
