// Brings published messages and keyspace events to the other nodes, once and in order. The node's first
// worker sends them all, and keeps each until its receiver has acknowledged it (bus/message_backlog.h). So a
// pause or a broken link only delays them.
//
//   first worker --publish: numbered messages--> each peer, which skips those that it has had
//                --flush----------------------->
//                <--ack-------------------------
//
// It asks for an acknowledgement at each timer tick, after each megabyte, and when somebody waits for one. A
// peer below bus_since::kMessageAcks would deliver a message twice, so it misses those of a broken link.
//
// Thread rule: the worker's thread. Any worker receives.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <span>
#include <string_view>

#include "bus/message_backlog.h"
#include "node/peers/peer_links.h"
#include "node/peers/pending_ops.h"

namespace torc {

struct NodeCore;

class MessageRelay {
  public:
    /// A message is given up after this time, or when its peer's backlog exceeds this size. The size is twice
    /// the subscribers' hard output limit if that is more.
    static constexpr int64_t kMaxKeptMs = 60'000;
    static constexpr size_t kMaxKeptBytes = size_t{64} << 20;

    MessageRelay(NodeCore& node, const ShardPlans& plans, PeerLinks& links, PendingOps& ops,
                 const LoopClock& clock)
        : node_(node), plans_(plans), links_(links), ops_(ops), clock_(clock) {}

    // ---- on the first worker
    void send_to_all(const PublishMessage& message);
    void send(const PublishMessage& message, std::span<const NodeId> peers);
    /// Disconnects the channel's subscribers on all nodes, since they may have missed a message.
    void report_loss(const MessageBatch::Channel& channel);
    /// Calls `done` once the live peers have delivered all messages so far, or after `timeout_ms`. A peer
    /// that misses the deadline isn't waited for again until it has caught up.
    void when_delivered(int64_t timeout_ms, std::function<void()> done);

    void before_frames() {
        if (__builtin_expect(has_work_, 0)) do_work();
    }
    void on_timer();
    void on_link_up() { has_work_ = true; }
    /// Takes the body of a publish message. Returns false if it is malformed.
    bool on_message(const PeerLink& link, std::string_view body);

  private:
    struct Receiver {
        MessageBacklog backlog;
        LinkNumber link = 0;             // to which backlog.sent() and `asked` refer
        MessageBacklog::Position asked;  // of the latest request for an acknowledgement
        int64_t late_for = 0;            // the number of the last wait whose deadline it has missed
    };
    struct Wait {
        int64_t number = 0;
        int64_t deadline_ms = 0;  // monotonic
        std::function<void()> done;
    };
    class AckRequest;

    std::shared_ptr<const KeptMessage> keep(const PublishMessage& message, bool is_lost = false);
    void push_to_all(const std::shared_ptr<const KeptMessage>& message);
    void do_work();
    void send_backlog(PeerLink& link, Receiver& to);
    void ask_for_ack(PeerLink& link, Receiver& to);
    void trim(Receiver& to, bool has_link) const;
    bool is_awaited(NodeId peer, const Receiver& to, int64_t number) const;
    void end_waits();

    NodeCore& node_;
    const ShardPlans& plans_;
    PeerLinks& links_;
    PendingOps& ops_;
    const LoopClock& clock_;
    std::map<NodeId, Receiver> receivers_;
    std::deque<Wait> waits_;
    int64_t last_number_ = 0;
    bool has_work_ = false, has_ticked_ = false;
};

}  // namespace torc
