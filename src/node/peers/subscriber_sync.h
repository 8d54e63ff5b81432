// Tells the peers what this worker's connections subscribe to. Every node can then count the subscribers of
// the cluster without a round trip, which a script couldn't wait for.
//
//   worker --subscribers: changes, a number--> each peer
//          <--confirm: that number------------
//
// The reply to CLIENT TRACKING ON waits for the confirmations of all live peers. So does that to a change of
// subscriptions, where the peers count them or send events for them. A peer that misses the deadline isn't
// waited for again until it has caught up.
//
// Thread rule: the worker's thread.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <utility>

#include "node/local/clients/client_core.h"
#include "node/peers/invalidation_relay.h"
#include "node/peers/peer_links.h"

namespace torc {

class SubscriberSync final : public SubscriptionObserver {
  public:
    /// A subscription to a longer name is counted on its own node only.
    static constexpr size_t kMaxNameBytes = size_t{1} << 20;

    SubscriberSync(WorkerCore& worker, const ShardPlans& plans, PeerLinks& links, const LoopClock& clock,
                   InvalidationRelay& invalidations);
    ~SubscriberSync() override;

    void on_subscription(const ClientCore& client, ChannelKind kind, std::string_view name,
                         int added) override;
    void on_tracking(const ClientCore& client) override;
    /// Holds the command's reply if the peers have to confirm it, and then returns true. It must be called
    /// before the command is replicated, and queue_held_reply() afterwards.
    bool holds_reply(ClientCore& client) { return __builtin_expect(changed_by_ != 0, 0) && try_hold(client); }
    /// The reply begins at `mark` of the output, unless it waits for replicas too.
    static void queue_held_reply(ClientCore& client, size_t mark);

    void begin_turn() {
        if (__builtin_expect(topology_version_ != plans_.topology().version, 0)) follow_topology();
    }
    void before_frames() {
        if (__builtin_expect(has_unsent_, 0)) send_all();
    }
    void on_timer();
    /// For a link that this worker has dialled.
    void on_link_up(const PeerLink& link);
    void on_link_down(const PeerLink& link);
    /// Takes a subscribers or confirm message. Returns false if it is malformed.
    bool on_message(PeerLink& link, const BusFrameReader::Message& message);

  private:
    struct Outgoing {
        NodeId peer = 0;
        /// Opposite changes cancel out, so a stalled link needs no more memory than the subscriptions do.
        std::map<std::pair<ChannelKind, std::string>, int32_t> unsent;
        uint64_t asked = 0, confirmed = 0;  // numbers of held replies
        uint64_t missed = 0;                // the last one that left at its deadline
        bool must_replace = false;          // the peer may still count what came by an earlier link
        bool knows_of_cluster_clients = false;

        void add(ChannelKind kind, std::string_view name, int added);
    };
    struct HeldReply {
        uint64_t number;
        int64_t deadline_ms;  // monotonic
        ReplyTicket ticket;
    };

    void follow_topology();
    bool try_hold(ClientCore& client);
    bool is_awaited(const Outgoing& to, uint64_t number) const;
    void release_replies();
    void send_all();
    void send_some(PeerLink& link, Outgoing& to);

    WorkerCore& worker_;
    const ShardPlans& plans_;
    PeerLinks& links_;
    const LoopClock& clock_;
    InvalidationRelay& invalidations_;
    std::map<LinkNumber, Outgoing> outgoing_;
    std::map<LinkNumber, SubscribersMessage::Source> incoming_;
    std::deque<HeldReply> held_;
    uint64_t last_held_ = 0;
    uint64_t changed_by_ = 0;  // the id of the connection whose reply must be held, or 0
    uint64_t topology_version_ = UINT64_MAX;
    bool has_unsent_ = false, had_subscribers_ = false;
};

}  // namespace torc
