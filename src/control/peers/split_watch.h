// Tells whether the ring may be split so that both sides take writes: enough members are out of reach to
// acknowledge blind writes among themselves. This node's writes then prepare for the merge
// (docs/internals/backing.md, "Writes during a split").
//
// Thread rule: the control thread. Times are monotonic milliseconds.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "keyspace/cluster_state/cluster_core.h"

namespace torc {

class SplitWatch {
  public:
    /// The members of a datacenter send each other a request for backing every 100 ms. Their silence shows a
    /// cut sooner than gossip does, and so before the other side's first blind write.
    static constexpr int64_t kSilentMs = 300;
    /// A split counts for this long after it has healed, while the other side delivers its writes.
    static constexpr int64_t kAfterHealingMs = 600'000;

    SplitWatch(NodeId self, std::string datacenter, int64_t started_ms)
        : self_(self),
          datacenter_(std::move(datacenter)),
          started_ms_(started_ms),
          last_tick_ms_(started_ms) {}

    void on_message(NodeId from, int64_t now_ms) { heard_ms_[from] = now_ms; }
    /// Call it every 100 ms. `next_stamp` is above all stamps that this node has issued. Returns the stamp at
    /// which the latest split began or grew, or 0 if none counts.
    Stamp on_tick(const Topology& topology, Stamp next_stamp, int64_t now_ms);

  private:
    bool is_out_of_reach(const Topology& topology, NodeId member, int64_t now_ms) const;

    NodeId self_;
    std::string datacenter_;
    int64_t started_ms_, last_tick_ms_;
    std::map<NodeId, int64_t> heard_ms_;
    size_t split_off_ = 0;  // members; 0 if the ring isn't split
    Stamp began_ = 0;
    int64_t counts_until_ms_ = 0;
};

}  // namespace torc
