// Runs backing (docs/internals/backing.md) on the control lane: asks the replicas of the shards that this
// node coordinates, answers the other coordinators, and turns the protocol off where it can't be used.
//
// Thread rule: the control thread. Times are monotonic.
#pragma once

#include <cstdint>
#include <deque>
#include <string_view>
#include <utility>
#include <vector>

#include "control/peers/control_links.h"
#include "control/peers/split_watch.h"
#include "keyspace/cluster_state/cluster_core.h"

namespace torc {

class Backing {
  public:
    Backing(ClusterCore& cluster, const ControlLinks& links, int64_t started_ms)
        : cluster_(cluster),
          links_(links),
          forgot_promises_ms_(started_ms),
          split_(cluster.self, cluster.datacenter, started_ms) {}

    /// Call it before a topology with this ring is published. Returns true if backing is on.
    bool choose_mode(const RingTable& ring, int64_t now_ms);
    /// True just after a start, when this node can't back even itself. A shard that it took over would stall.
    bool must_wait_to_promise(int64_t now_ms) const;
    /// Call it at each tick, and after each message and each new topology.
    void advance(int64_t now_ms);
    /// A malformed message is ignored.
    void on_message(NodeId from, std::string_view payload, int64_t now_ms);
    std::vector<Outgoing> take_outgoing() { return std::exchange(outgoing_, {}); }
    /// True once when a new topology must be published.
    bool take_changed() { return std::exchange(changed_, false); }

  private:
    /// Shards that another node coordinates now. This node still asks for them, until its writes have ended.
    struct Leaving {
        ShardSet shards;
        uint64_t version = 0;  // of the topology that all threads must have seen
        int64_t since_ms = 0;
    };
    /// The plans depend on nothing else.
    struct Inputs {
        uint64_t topology = 0;
        ShardSet taken;
        DiskState disk = DiskState::healthy;
        bool operator==(const Inputs&) const = default;
    };

    bool should_be_on(const RingTable& ring, int64_t now_ms) const;
    void tell_members(const RingState& ring, std::string_view message);
    void watch_splits(const Topology& topology, int64_t now_ms);
    void refresh_view(const Topology& topology, int64_t now_ms);
    ShardSet coordinated() const;
    ShardSet still_leaving(const Topology& topology, int64_t now_ms);
    void ask(const ShardSet& shards, bool is_due, int64_t now_ms);
    void answer(const Topology& topology, int64_t now_ms);

    ClusterCore& cluster_;
    const ControlLinks& links_;
    int64_t forgot_promises_ms_;  // at the start, or when backing was turned off
    SplitWatch split_;
    Inputs inputs_;
    BackingView view_;
    bool has_other_datacenters_ = false;  // by the ring of `view_`
    std::deque<Leaving> leaving_;
    int64_t next_request_ms_ = 0;
    int64_t off_until_ms_ = 0;  // a peer knows a member of an older release
    std::vector<Outgoing> outgoing_;
    bool changed_ = false;
};

}  // namespace torc
