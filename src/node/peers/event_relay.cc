#include "node/peers/event_relay.h"

#include <map>
#include <vector>

#include "node/peers/subscriber_sync.h"

namespace torc {
namespace {

constexpr int64_t kRenewEventsMs = 1000;
constexpr int64_t kEventsLapseMs = 60'000;

}  // namespace

/// To recognize a cluster client, a node must know the subscribers of all its peers.
bool EventRelay::wants_events() const {
    return channels_.is_one_redis() ||
           (channels_.publishes_all_events() && links_.peer_older_than(bus_since::kSubscribers) == nullptr);
}

/// Where every node has writes of its own, sending each event to all would cost the square of their number.
/// A peer without a link may have subscribers that it couldn't report.
bool EventRelay::may_have_receiver(NodeId peer, std::string_view channel) const {
    return channels_.is_one_redis() || links_.version_of(peer) < bus_since::kSubscribers ||
           channel.size() > SubscriberSync::kMaxNameBytes ||
           channels_.remote().may_have_receiver(peer, channel);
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
    if (notifier_.has_subscriptions()) end_lapsed_subscriptions();
}

/// A peer that is out of reach can't renew its subscription, and its clients must not miss events unawares.
void EventRelay::end_lapsed_subscriptions() {
    for (const Peer& peer : plans_.topology().peers) {
        const bool is_in_reach = peer.liveness == Liveness::alive && links_.dialled(peer.id) != nullptr;
        if (!is_in_reach && peer.liveness != Liveness::left)
            notifier_.prolong_subscription(peer.id, renewed_ms_);
    }
    notifier_.end_subscriptions_before(renewed_ms_ - kEventsLapseMs);
}

void EventRelay::on_subscription(NodeId peer, const EventsMessage& message) {
    notifier_.subscribe(peer, message.choices, {message.kinds, clock_.now_ms()});
}

void EventRelay::relay(std::span<const KeyEvent> events) {
    if (events.empty() || !notifier_.has_subscriptions()) return;
    // Peers that want the same events share their copies.
    std::map<uint64_t, std::vector<NodeId>> peers_by_kinds;
    for (const auto& [peer, subscription] : notifier_.subscriptions())
        peers_by_kinds[subscription.kinds].push_back(peer);
    std::vector<NodeId> receivers;
    for (const auto& [kinds, peers] : peers_by_kinds) {
        const Notifier::Send send = [&](std::string_view channel, std::string_view message) {
            receivers.clear();
            for (const NodeId peer : peers)
                if (may_have_receiver(peer, channel)) receivers.push_back(peer);
            messages_.send({false, channel, message, true}, receivers);
        };
        for (const KeyEvent& event : events) Notifier::for_each_channel(kinds, event, send);
    }
}

}  // namespace torc
