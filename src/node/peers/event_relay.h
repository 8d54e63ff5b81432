// Brings keyspace events to every node. Each node tells its peers what its own `notify-keyspace-events` asks
// for, and they publish those events to it. So CONFIG SET on the node that a client is connected to is
// enough, as on a single server. Delivery is best effort, as that of PUBLISH.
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
#include "node/peers/peer_links.h"

namespace torc {

class EventRelay {
  public:
    EventRelay(Notifier& notifier, const ChannelTable& channels, PeerLinks& links, const LoopClock& clock)
        : notifier_(notifier), channels_(channels), links_(links), clock_(clock) {}

    /// Sends a changed subscription at once, ahead of the commands that this thread forwards later.
    void before_frames() {
        if (__builtin_expect(wanted_kinds() != sent_kinds_, 0)) subscribe_everywhere();
    }
    /// Renews this node's subscription, and ends those of silent peers. Only one worker of the node calls it.
    void on_timer();
    void on_link_up(PeerLink& link);
    void on_subscription(NodeId peer, const EventsMessage& message);

    void relay(std::span<const KeyEvent> events);

  private:
    uint64_t wanted_kinds() const { return notifier_.kinds() != 0 && wants_events() ? notifier_.kinds() : 0; }
    bool wants_events() const;
    bool may_have_receiver(const PeerLink& link, std::string_view channel) const;
    void subscribe_everywhere();
    void subscribe(PeerLink& link);

    Notifier& notifier_;
    const ChannelTable& channels_;
    PeerLinks& links_;
    const LoopClock& clock_;
    uint64_t sent_kinds_ = 0;
    int64_t renewed_ms_ = 0;
};

}  // namespace torc
