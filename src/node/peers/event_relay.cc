#include "node/peers/event_relay.h"

#include "node/peers/subscriber_sync.h"

namespace torc {
namespace {

constexpr int64_t kRenewEventsMs = 1000;
constexpr int64_t kEventsLapseMs = 60'000;
/// A peer with more unsent bytes misses events, so that they don't crowd out its writes.
constexpr size_t kMaxQueuedForEvents = size_t{32} << 20;

}  // namespace

/// To recognize a cluster client, a node must know the subscribers of all its peers.
bool EventRelay::wants_events() const {
    return channels_.is_one_redis() ||
           (channels_.publishes_all_events() && links_.peer_older_than(bus_since::kSubscribers) == nullptr);
}

/// Where every node has writes of its own, sending each event to all would cost the square of their number.
bool EventRelay::may_have_receiver(const PeerLink& link, std::string_view channel) const {
    return channels_.is_one_redis() || link.version() < bus_since::kSubscribers ||
           channel.size() > SubscriberSync::kMaxNameBytes ||
           channels_.remote().has_receiver(link.peer, channel);
}

void EventRelay::subscribe(PeerLink& link) {
    if (link.version() < bus_since::kEvents) return;
    const uint32_t choices = link.version() >= bus_since::kEventChoices ? sent_.choices : 0;
    append_message(links_.frame_of(link), EventsMessage{sent_.kinds, choices});
}

void EventRelay::subscribe_everywhere() {
    sent_ = wanted();
    for (const auto& [peer, link] : links_.all_dialled()) subscribe(*link);
}

void EventRelay::on_link_up(PeerLink& link) {
    if (sent_.kinds != 0) subscribe(link);
}

void EventRelay::on_timer() {
    if (clock_.now_ms() - renewed_ms_ < kRenewEventsMs) return;
    renewed_ms_ = clock_.now_ms();
    if (sent_.kinds != 0) subscribe_everywhere();
    if (notifier_.has_subscriptions()) notifier_.end_subscriptions_before(renewed_ms_ - kEventsLapseMs);
}

void EventRelay::on_subscription(NodeId peer, const EventsMessage& message) {
    notifier_.subscribe(peer, message.choices, {message.kinds, clock_.now_ms()});
}

void EventRelay::relay(std::span<const KeyEvent> events) {
    if (events.empty() || !notifier_.has_subscriptions()) return;
    for (const auto& [peer, subscription] : notifier_.subscriptions()) {
        PeerLink* const link = links_.dialled(peer);
        if (link == nullptr || link->socket->backlog_bytes() >= kMaxQueuedForEvents) continue;
        const bool marks_events = link->version() >= bus_since::kMarkedEvents;
        const Notifier::Send send = [&](std::string_view channel, std::string_view message) {
            if (!may_have_receiver(*link, channel)) return;
            append_message(links_.frame_of(*link), PublishMessage{false, channel, message, marks_events});
        };
        for (const KeyEvent& event : events) Notifier::for_each_channel(subscription.kinds, event, send);
    }
}

}  // namespace torc
