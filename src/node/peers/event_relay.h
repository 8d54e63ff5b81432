// Brings keyspace events to every node. Each node tells its peers what its own `notify-keyspace-events` asks
// for, and they publish those events to it. So CONFIG SET on the node that a client is connected to is
// enough, as on a single server. They travel as published messages do (message_relay.h).
//
// Cluster clients subscribe on each node, and would get every event several times. The receiver's
// ChannelTable leaves them out.
//
// Thread rule: the worker's thread.
#pragma once

#include <cstdint>
#include <span>

#include "node/local/pubsub/channel_table.h"
#include "node/local/pubsub/notifier.h"
#include "node/peers/message_relay.h"
#include "node/peers/peer_links.h"

namespace torc {

class EventRelay {
  public:
    EventRelay(Notifier& notifier, const ChannelTable& channels, const ShardPlans& plans, PeerLinks& links,
               MessageRelay& messages, const LoopClock& clock)
        : notifier_(notifier),
          channels_(channels),
          plans_(plans),
          links_(links),
          messages_(messages),
          clock_(clock) {}

    /// Sends a changed subscription at once, ahead of the commands that this thread forwards later.
    void before_frames() {
        if (__builtin_expect(wanted() != sent_, 0)) subscribe_everywhere();
    }
    /// Renews this node's subscription, and ends those of silent peers. Only one worker of the node calls it.
    void on_timer();
    void on_link_up(PeerLink& link);
    void on_link_down(NodeId peer) { notifier_.forget_choices_of(peer); }
    void on_subscription(NodeId peer, const EventsMessage& message);

    void relay(std::span<const KeyEvent> events);

  private:
    EventsMessage wanted() const {
        const uint32_t choices = notifier_.choices();  // first, so that it is never newer than the kinds
        const uint64_t kinds = notifier_.kinds();
        return {kinds != 0 && wants_events() ? static_cast<uint32_t>(kinds) : 0, choices};
    }
    bool wants_events() const;
    bool may_have_receiver(NodeId peer, std::string_view channel) const;
    void end_lapsed_subscriptions();
    void subscribe_everywhere();
    void subscribe(PeerLink& link);

    Notifier& notifier_;
    const ChannelTable& channels_;
    const ShardPlans& plans_;
    PeerLinks& links_;
    MessageRelay& messages_;
    const LoopClock& clock_;
    EventsMessage sent_;
    int64_t renewed_ms_ = 0;
};

}  // namespace torc
