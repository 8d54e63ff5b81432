// The links of the control lane: one in each direction to every known node.
//
// Thread rule: the control thread.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "bus/bus.h"
#include "bus/peer_versions.h"
#include "cluster/gossip/membership.h"
#include "keyspace/cluster_state/cluster_core.h"

namespace torc {

/// The first byte of a control frame (docs/internals/bus-protocol.md).
enum class ControlFrame : uint8_t {
    membership = 1,
    agreement = 2,
    request = 3,
    take_over = 4,
    step_down = 5,
    busy_watch = 6,
    sentinel_port = 8,  // not a part of gossip, whose format older releases must read
    databases_enabled = 9,
    step_report = 10,
    join_refusal = 11,
    backing = 12,
    disk_report = 20,
    clock = 30,
    founding = 31,
    member_key = 32,
    handoffs = 33,
    script_kill = 40,
    cluster_client_port = 45,
    follower_claim = 50,
};

class ControlLinks {
  public:
    struct PeerLinks {
        BusLink* dialled = nullptr;
        BusLink* accepted = nullptr;
        int64_t dialled_ms = 0, accepted_ms = 0;  // wall clock, when they came up
        BusLink* any() const { return dialled != nullptr ? dialled : accepted; }
    };

    /// The ports that gossip doesn't carry. 0: the node has none, or hasn't named it.
    struct Ports {
        uint16_t sentinel = 0, cluster_clients = 0;
    };

    /// Each new link begins with those of this node's ports that aren't 0.
    ControlLinks(ClusterCounters& counters, Ports own_ports) : counters_(counters), own_ports_(own_ports) {}

    void start(BusDialer& dialer) { dialer_ = &dialer; }
    BusDialer& dialer() const { return *dialer_; }
    /// Has links dialled to the members that haven't left, and drops those to others.
    void keep(const Membership& membership);
    bool is_kept(NodeId peer) const { return kept_.contains(peer); }

    void on_link_up(BusLink& link, int64_t wall_ms);
    /// Returns true if that was the peer's last link.
    bool on_link_down(BusLink& link);
    void on_port(NodeId from, ControlFrame kind, std::string_view payload);

    /// A message to a peer without a link is dropped.
    void send(NodeId to, ControlFrame kind, std::string_view payload);
    void send(ControlFrame kind, const std::vector<Outgoing>& messages) {
        for (const Outgoing& message : messages) send(message.to, kind, message.payload);
    }

    const std::map<NodeId, PeerLinks>& all() const { return links_; }
    bool has(NodeId peer) const { return links_.contains(peer); }
    /// Returns the bus version, or 0 without a link.
    uint16_t version(NodeId peer) const { return has(peer) ? links_.at(peer).any()->version() : 0; }
    /// As PeerVersions::all_have(), but linked peers outside the ring need the feature too.
    bool all_speak(uint16_t feature, const RingState& ring, NodeId self) const;
    const PeerVersions& versions() const { return versions_; }
    Ports ports(NodeId peer) const { return ports_.contains(peer) ? ports_.at(peer) : Ports(); }

  private:
    ClusterCounters& counters_;
    const Ports own_ports_;
    BusDialer* dialer_ = nullptr;
    std::map<NodeId, PeerLinks> links_;
    std::map<NodeId, Endpoint> kept_;
    // These outlast the peers' links.
    std::map<NodeId, Ports> ports_;
    PeerVersions versions_;
};

/// Chooses the address that a node announces when `cluster-announce-ip` is not set.
/// `seen` is this node's end of a bus link, and `bind` the value of that directive. The system picks the
/// source address of an outgoing link by its routes, so the node may not listen there. The result is then
/// the first bound address, and otherwise `seen`.
///
/// 127.0.0.1 and ::1 never replace `seen`: a node that is bound to them alone is reached through a local
/// proxy. With a wildcard or a host name in `bind`, `seen` stands too.
std::string host_to_announce(const std::string& seen, std::string_view bind);

}  // namespace torc
