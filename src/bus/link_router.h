// Routes one loop's links around a cut in the network (docs/internals/relays.md).
//
//   worker or control plane  <-- RoutedLinks -->  LinkRouter  <-- direct links -->  TCP or the simulator
//
// While a peer is reachable only through another member, the router replaces the links to it with tunnels
// through that member. The user sees a link go down and another come up, with all the guarantees of
// bus/bus.h, so no protocol above knows of relays. The router also relays for other members.
//
// Thread rule: the loop's, inside a turn.
#pragma once

#include <boost/unordered/unordered_flat_map.hpp>
#include <compare>
#include <functional>
#include <map>
#include <memory>
#include <set>

#include "bus/bus.h"
#include "bus/route_finder.h"
#include "bus/routed_link.h"

namespace torc {

class LinkRouter final : public BusUser, public BusDialer {
  public:
    static constexpr int64_t kTickMs = 100;

    struct Options {
        NodeId self;
        BusLane lane;  // that this loop dials
        RelayTable& table;
        BusDialer& dialer;                                // of direct links
        std::function<void(std::function<void()>)> post;  // as WorkerHost::post()
        uint64_t first_tunnel_id;                         // far from the ids of the node's earlier runs
        size_t piece_bytes = PieceStream::kPieceBytes;
    };

    explicit LinkRouter(Options options);
    LinkRouter(const LinkRouter&) = delete;
    LinkRouter& operator=(const LinkRouter&) = delete;

    /// Before any link comes.
    void announce_to(BusUser& user) { user_ = &user; }
    /// Every kTickMs, but never from within a call to the user.
    void on_tick();
    /// False if the next tick may be skipped.
    bool needs_tick() const;

    // ---- BusUser, for direct links
    void on_link_up(BusLink& direct) override;
    void on_link_down(BusLink& direct) override;
    void on_frame(BusLink& direct, std::string_view payload) override;

    // ---- BusDialer, for the user
    void keep_link(NodeId peer, const Endpoint& bus) override;
    void drop_link(NodeId peer) override;
    void redial_now(NodeId peer) override { options_.dialer.redial_now(peer); }
    void dial(const Endpoint& bus) override { options_.dialer.dial(bus); }
    bool has_dialled_itself() const override { return options_.dialer.has_dialled_itself(); }

  private:
    using Kind = RelayMessage::Kind;

    struct Key {
        NodeId peer;
        bool is_dialled;
        BusLane lane;
        friend auto operator<=>(const Key&, const Key&) = default;
    };
    /// A direct link that comes up beside a tunnel carries no frames of the user until the tunnel moves
    /// there.
    struct Slot {
        std::unique_ptr<RoutedLink> link;  // announced as up
        BusLink* direct = nullptr;
    };
    struct Opening {
        uint64_t id = 0;
        unsigned ticks = 0;
    };

    bool is_control() const { return options_.lane == kControlLane; }
    Key dialled_key(NodeId peer) const { return {peer, true, options_.lane}; }
    BusLink* carrier_to(NodeId node) const;
    void send(NodeId first_hop, const RelayMessage& message) const;

    void on_relay_frame(Slot& slot, std::string_view frame);
    void forward(BusLink& source, const RelayMessage& message, std::string_view frame) const;
    void on_relayed(NodeId relay, const RelayMessage& message);
    void open_tunnel(NodeId peer, NodeId relay);
    void add_tunnel(BusLink& carrier, const RelayMessage& greeting);
    void tick_tunnel(const Key& key, Slot& slot) const;

    void remove(Key key);
    void remove_where(const std::function<bool(const RoutedLink&)>& condition);
    void drop_direct(Slot& slot);

    const Options options_;
    BusUser* user_ = nullptr;
    RouteFinder finder_;         // only the control loop runs it
    RelayTable::Routes routes_;  // as of the last tick
    std::set<NodeId> members_;   // the peers that the user keeps links to
    std::map<Key, Slot> slots_;
    boost::unordered_flat_map<const BusLink*, Slot*> by_direct_;
    std::map<NodeId, Opening> openings_;
    uint64_t next_tunnel_id_;
};

}  // namespace torc
