#include "bus/link_router.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/io/log.h"

namespace torc {
namespace {

constexpr unsigned kOpenTimeoutTicks = 10;

}  // namespace

LinkRouter::LinkRouter(Options options)
    : options_(std::move(options)),
      finder_(
          [this](NodeId peer, NodeId first_hop, uint64_t id) {
              send(first_hop, {.kind = Kind::ping, .from = options_.self, .to = peer, .id = id});
          },
          [this](NodeId peer) { redial_now(peer); }),
      next_tunnel_id_(options_.first_tunnel_id) {
    options_.table.add_loop(options_.lane, [this](NodeId relay, std::string_view frame) {
        options_.post([this, relay, copy = std::string(frame)] { on_relayed(relay, *decode_relay(copy)); });
    });
}

void LinkRouter::keep_link(NodeId peer, const Endpoint& bus) {
    members_.insert(peer);
    if (is_control()) finder_.add(peer);
    options_.dialer.keep_link(peer, bus);
}

void LinkRouter::drop_link(NodeId peer) {
    members_.erase(peer);
    finder_.remove(peer);
    openings_.erase(peer);
    options_.dialer.drop_link(peer);
    if (const auto found = slots_.find(dialled_key(peer)); found != slots_.end()) found->second.link->reset();
}

// ---- direct links

void LinkRouter::on_link_up(BusLink& direct) {
    Slot& slot = slots_[{direct.peer(), direct.dialled(), direct.lane()}];
    slot.direct = &direct;
    by_direct_[&direct] = &slot;
    finder_.on_answer(direct.peer());
    if (direct.dialled()) finder_.on_heard(direct.peer());
    if (slot.link != nullptr) return;
    slot.link = std::make_unique<RoutedLink>(*user_, direct, options_.piece_bytes);
    user_->on_link_up(*slot.link);
}

void LinkRouter::on_link_down(BusLink& direct) {
    const auto found = by_direct_.find(&direct);
    if (found == by_direct_.end()) return;
    if (found->second->link->sends_directly())
        remove({direct.peer(), direct.dialled(), direct.lane()});
    else
        drop_direct(*found->second);
}

void LinkRouter::on_frame(BusLink& direct, std::string_view payload) {
    const auto found = by_direct_.find(&direct);
    if (found == by_direct_.end()) return;
    // A peer that can connect to this node, but not the reverse, needs a relay too.
    if (is_control() && carrier_to(direct.peer()) != nullptr) finder_.on_heard(direct.peer());
    if (is_relay_frame(payload)) return on_relay_frame(*found->second, payload);
    found->second->link->on_direct_frame(payload);
}

/// The direct link that takes this loop's relay frames to the node, or null.
BusLink* LinkRouter::carrier_to(NodeId node) const {
    const auto found = slots_.find(dialled_key(node));
    BusLink* const direct = found == slots_.end() ? nullptr : found->second.direct;
    return direct != nullptr && direct->version() >= bus_since::kRelays && members_.contains(node) ? direct
                                                                                                   : nullptr;
}

void LinkRouter::send(NodeId first_hop, const RelayMessage& message) const {
    if (BusLink* const carrier = carrier_to(first_hop)) carrier->send(encode_relay(message));
}

// ---- relay frames

void LinkRouter::on_relay_frame(Slot& slot, std::string_view frame) {
    BusLink& direct = *slot.direct;
    const auto message = decode_relay(frame);
    if (!message || (message->lane == kControlLane) != is_control()) {
        log_warning("Bus: malformed relay frame from node {}; link reset", node_name(direct.peer()));
        return direct.reset();
    }
    if (message->to != options_.self) return forward(direct, *message, frame);
    if (message->from != direct.peer()) {
        // The frame arrives on another loop than its lane's if the relay has another number of threads.
        const BusLane loop = options_.table.loop_of(message->lane);
        if (loop == options_.lane) return on_relayed(direct.peer(), *message);
        return options_.table.mailbox(loop)(direct.peer(), frame);
    }
    if (message->kind == Kind::ping) direct.send(encode_relay(message->reply(Kind::pong)));
    if (message->kind == Kind::pong) finder_.on_pong(message->from, message->from, message->id);
    if (message->kind == Kind::move) slot.link->on_move(direct, *message);
}

/// A frame passes one relay at most, so it can't circle.
void LinkRouter::forward(BusLink& source, const RelayMessage& message, std::string_view frame) const {
    if (message.from != source.peer() || !members_.contains(message.from)) return;
    if (BusLink* const carrier = carrier_to(message.to)) return carrier->send(frame);
    if (!message.is_probe() && message.kind != Kind::close)
        source.send(encode_relay(message.reply(Kind::close)));
}

void LinkRouter::on_relayed(NodeId relay, const RelayMessage& message) {
    BusLink* const carrier = carrier_to(relay);
    if (carrier == nullptr || !members_.contains(message.from)) return;
    if (message.kind == Kind::ping) return send(relay, message.reply(Kind::pong));
    if (message.kind == Kind::pong) return finder_.on_pong(message.from, relay, message.id);
    if (message.kind == Kind::open && message.is_from_dialler) {
        finder_.on_relay_chosen(message.from, relay);
        send(relay, message.reply(Kind::accept));
        return add_tunnel(*carrier, message);
    }
    const Key key{message.from, !message.is_from_dialler, message.lane};
    const auto opening = openings_.find(message.from);
    if (key == dialled_key(message.from) && opening != openings_.end() && opening->second.id == message.id) {
        openings_.erase(opening);
        if (message.kind == Kind::accept) return add_tunnel(*carrier, message);
    }
    const auto found = slots_.find(key);
    if (found != slots_.end() && found->second.link->tunnel_id() == message.id)
        return found->second.link->on_tunnel_message(message);
    if (message.kind != Kind::close) send(relay, message.reply(Kind::close));
}

// ---- tunnels

bool LinkRouter::needs_tick() const {
    return is_control() || !routes_.empty() || !options_.table.routes().empty() ||
           std::ranges::any_of(slots_, [](const auto& entry) { return entry.second.link->relay() != 0; });
}

void LinkRouter::on_tick() {
    if (is_control()) {
        finder_.on_tick();
        finder_.publish(options_.table);
    }
    for (const auto& [peer, relay] : std::exchange(routes_, options_.table.routes())) {
        if (routes_.contains(peer)) continue;
        openings_.erase(peer);
        redial_now(peer);
    }
    for (const auto& [peer, relay] : routes_) open_tunnel(peer, relay);
    for (auto& [key, slot] : slots_)
        if (slot.link->relay() != 0) tick_tunnel(key, slot);
}

void LinkRouter::open_tunnel(NodeId peer, NodeId relay) {
    const auto found = slots_.find(dialled_key(peer));
    const bool has_tunnel = found != slots_.end() && !found->second.link->sends_directly();
    if (has_tunnel || !members_.contains(peer) || carrier_to(relay) == nullptr) return;
    Opening& opening = openings_[peer];
    if (opening.ticks++ % kOpenTimeoutTicks != 0) return;
    opening.id = next_tunnel_id_++;
    send(relay, {.kind = Kind::open,
                 .from = options_.self,
                 .to = peer,
                 .lane = options_.lane,
                 .is_from_dialler = true,
                 .id = opening.id});
}

/// The link that the tunnel replaces goes down first, so none of its frames can follow one of the tunnel.
void LinkRouter::add_tunnel(BusLink& carrier, const RelayMessage& greeting) {
    const Key key{greeting.from, !greeting.is_from_dialler, greeting.lane};
    const NodeId relay = carrier.peer();
    remove(key);
    if (carrier_to(relay) == nullptr) return;  // the link to the relay was itself tunnelled through the peer
    const auto on_reset = [this] { options_.post([this] { remove_where(&RoutedLink::is_reset); }); };
    Slot& slot = slots_[key];
    slot.link = std::make_unique<RoutedLink>(*user_, carrier, greeting, options_.piece_bytes, on_reset);
    user_->on_link_up(*slot.link);
}

/// The dialler chooses a tunnel's relay and begins its move. The acceptor's own route may take another relay.
void LinkRouter::tick_tunnel(const Key& key, Slot& slot) const {
    const auto route = routes_.find(key.peer);
    const bool is_relayed = route != routes_.end();
    if (key.is_dialled && !is_relayed && carrier_to(key.peer) != nullptr) slot.link->begin_move(*slot.direct);
    slot.link->on_tick(is_relayed && (!key.is_dialled || route->second == slot.link->relay()));
}

// ---- taking links down

/// An unused direct link goes down with its tunnel. It may be the older of the two, and hold stale frames.
void LinkRouter::remove(Key key) {
    auto entry = slots_.extract(key);
    if (entry.empty()) return;
    Slot& slot = entry.mapped();
    slot.link->reset();
    drop_direct(slot);
    user_->on_link_down(*slot.link);
}

void LinkRouter::remove_where(const std::function<bool(const RoutedLink&)>& condition) {
    std::vector<Key> keys;
    for (const auto& [key, slot] : slots_)
        if (condition(*slot.link)) keys.push_back(key);
    for (const Key& key : keys) remove(key);
}

void LinkRouter::drop_direct(Slot& slot) {
    BusLink* const direct = std::exchange(slot.direct, nullptr);
    if (direct == nullptr) return;
    by_direct_.erase(direct);
    direct->reset();
    if (direct->dialled())
        remove_where([relay = direct->peer()](const RoutedLink& link) { return link.relay() == relay; });
}

}  // namespace torc
