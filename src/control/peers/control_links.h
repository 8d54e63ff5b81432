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
    disk_report = 20,
    clock = 30,
    founding = 31,
    member_key = 32,
    handoffs = 33,
    script_kill = 40,
};

class ControlLinks {
  public:
    struct PeerLinks {
        BusLink* dialled = nullptr;
        BusLink* accepted = nullptr;
        int64_t dialled_ms = 0, accepted_ms = 0;  // wall clock, when they came up
        BusLink* any() const { return dialled != nullptr ? dialled : accepted; }
    };

    /// Each new link begins with `sentinel_port`, unless that is 0.
    ControlLinks(ClusterCounters& counters, uint16_t sentinel_port)
        : counters_(counters), sentinel_port_(sentinel_port) {}

    void start(BusDialer& dialer) { dialer_ = &dialer; }
    BusDialer& dialer() const { return *dialer_; }
    /// Has links dialled to the members that haven't left, and drops those to others.
    void keep(const Membership& membership);
    bool is_kept(NodeId peer) const { return kept_.contains(peer); }

    void on_link_up(BusLink& link, int64_t wall_ms);
    /// Returns true if that was the peer's last link.
    bool on_link_down(BusLink& link);
    void on_sentinel_port(NodeId from, std::string_view payload);

    /// A message to a peer without a link is dropped.
    void send(NodeId to, ControlFrame kind, std::string_view payload);
    void send(ControlFrame kind, const std::vector<Outgoing>& messages) {
        for (const Outgoing& message : messages) send(message.to, kind, message.payload);
    }

    const std::map<NodeId, PeerLinks>& all() const { return links_; }
    bool has(NodeId peer) const { return links_.contains(peer); }
    /// Returns the bus version, or 0 without a link.
    uint16_t version(NodeId peer) const { return has(peer) ? links_.at(peer).any()->version() : 0; }
    /// Returns 0 if the peer has named none.
    uint16_t sentinel_port(NodeId peer) const { return ports_.contains(peer) ? ports_.at(peer) : 0; }

  private:
    ClusterCounters& counters_;
    const uint16_t sentinel_port_;
    BusDialer* dialer_ = nullptr;
    std::map<NodeId, PeerLinks> links_;
    std::map<NodeId, Endpoint> kept_;
    std::map<NodeId, uint16_t> ports_;  // the peers' Sentinel ports, which outlast their links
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
