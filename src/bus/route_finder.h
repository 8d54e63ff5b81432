// Decides for each peer whether this node talks to it directly or through a relay (docs/internals/relays.md).
// A peer gets a relay if it stays silent on its direct links while it answers through another member. A dead
// or frozen peer answers neither way, and is left to gossip.
//
// Time is counted in ticks of 100 ms, so a pause of this node never looks like the silence of a peer.
//
// Thread rule: the control thread, which runs no commands and therefore answers pings even on a busy node.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <utility>

#include "bus/relay_table.h"

namespace torc {

class RouteFinder {
  public:
    /// Sends a ping whose pong repeats `id`. The first hop is the peer itself or a relay.
    using Ping = std::function<void(NodeId peer, NodeId first_hop, uint64_t id)>;
    /// Ends the backoff of the direct link.
    using Redial = std::function<void(NodeId peer)>;

    RouteFinder(Ping ping, Redial redial) : ping_(std::move(ping)), redial_(std::move(redial)) {}

    void add(NodeId peer) { paths_.try_emplace(peer, Path{.heard_at = now_, .answered_at = now_}); }
    void remove(NodeId peer) { paths_.erase(peer); }

    void on_tick();
    /// A frame has come from the peer directly.
    void on_heard(NodeId peer);
    /// A handshake or a pong has shown that the peer hears this node.
    void on_answer(NodeId peer);
    void on_pong(NodeId peer, NodeId last_hop, uint64_t id);
    /// The peer has chosen a relay. After a one-way cut it may be the only side that notices.
    void on_relay_chosen(NodeId peer, NodeId relay);

    void publish(RelayTable& table) const;

  private:
    struct Path {
        uint64_t heard_at = 0;      // directly. While the peer is relayed, only pongs count
        uint64_t answered_at = 0;   // on any route
        uint64_t stable_since = 0;  // the beginning of the latest run of direct pongs
        NodeId relay = 0;           // in use or on trial; 0: none
        bool is_relayed = false;
        uint64_t trial_since = 0, relay_expires_at = 0;
    };

    void watch_direct(NodeId peer, Path& path);
    void watch_relayed(NodeId peer, Path& path);
    void search(NodeId peer);
    void on_direct_pong(NodeId peer, Path& path);
    void use_relay(NodeId peer, Path& path, NodeId relay);

    const Ping ping_;
    const Redial redial_;
    std::map<NodeId, Path> paths_;
    uint64_t now_ = 0;
};

}  // namespace torc
