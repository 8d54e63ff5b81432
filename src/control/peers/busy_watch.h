// Tells the other nodes when this one is busy, and extends this node's deadlines while any node is
// (docs/internals/busy-nodes.md). The control thread of a frozen or unreachable node says nothing, so
// requests to such a node time out as usual.
//
// While commands only wait for the locks of transactions, or are relayed by a node that stops, just the
// deadlines of forwarded commands are extended. A lock's holder may depend on a quorum read or write that can
// end only by timing out, and a relayed command on the timeout after which a node releases its backing.
//
// Message: the sender's State as u8, then its DeadlineExtensions::Promise as two i64.
//
// Thread rule: the control thread.
#pragma once

#include <cstdint>
#include <map>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/gossip/membership.h"
#include "control/peers/clock_sync.h"
#include "keyspace/cluster_state/cluster_core.h"

namespace torc {

class BusyWatch {
  public:
    BusyWatch(ClusterCore& cluster, const ClockSync& clocks) : cluster_(cluster), clocks_(clocks) {}

    /// Every 25 ms, with the deadline time as the wall clock.
    void on_tick(Membership::Now now);
    /// A malformed message is ignored.
    void on_message(NodeId from, std::string_view payload, Membership::Now now);
    std::vector<Outgoing> take_outgoing() { return std::exchange(outgoing_, {}); }

  private:
    /// Bus version 9 takes `long_transfer` for `busy`, and versions 9 and 10 take `forwards_wait` for it.
    enum class State : uint8_t { waiting = 0, busy = 1, long_transfer = 2, forwards_wait = 3 };
    /// An unbroken run of extensions.
    struct Extension {
        int64_t since_ms = 0;  // deadline time
        int64_t until_ms = 0;  // monotonic
    };

    bool follow_long_transfer(Membership::Now now);
    void extend(NodeId peer, Membership::Now now, State state);

    ClusterCore& cluster_;
    const ClockSync& clocks_;
    int64_t peer_busy_until_ms_ = 0, next_extension_ms_ = 0;  // monotonic
    int64_t peer_forwards_until_ms_ = 0;                      // monotonic
    int64_t first_extension_ms_ = 0, extended_until_ms_ = 0;  // monotonic; of the present run, for any peer
    Extension long_transfer_;                                 // this node's own
    std::map<NodeId, Extension> extensions_;
    std::vector<Outgoing> outgoing_;
};

}  // namespace torc
