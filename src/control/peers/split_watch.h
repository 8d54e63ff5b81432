// Tells when other nodes may be taking writes that this one doesn't get. This node's writes then prepare for
// the merge (docs/internals/backing.md, "Writes during a split").
//
// The ring is *split* while enough members are out of reach to acknowledge blind writes among themselves. The
// split counts until their hints have been delivered.
//
// Thread rule: the control thread. Times are monotonic milliseconds.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "keyspace/cluster_state/cluster_core.h"

namespace torc {

class SplitWatch {
  public:
    /// The members of a datacenter send each other a request for backing every 100 ms. Their silence shows a
    /// cut sooner than gossip does, and so before the other side's first blind write.
    static constexpr int64_t kSilentMs = 300;
    /// A split counts for this long after its last report, while the replicas compare their copies.
    static constexpr int64_t kAfterHealingMs = 600'000;

    struct Verdict {
        /// The stamp at which the latest split began or grew, or 0 if none counts.
        Stamp split_began = 0;
        /// This node has seen the split for a while, or holds hints that may stem from it. It must tell the
        /// other members, which may have restarted or stopped counting it.
        bool must_report = false;
        /// The shards of the members that have just gone out of reach.
        ShardSet lost_replica;
    };

    SplitWatch(NodeId self, std::string datacenter, int64_t started_ms)
        : self_(self),
          datacenter_(std::move(datacenter)),
          started_ms_(started_ms),
          last_tick_ms_(started_ms) {}

    /// For a request or answer of backing. Gossip judges the members that send none.
    void on_message(NodeId from, int64_t now_ms) { heard_ms_[from] = now_ms; }
    /// Call it when backing is turned off.
    void forget_messages() { heard_ms_.clear(); }
    /// Call it when another member reports a split (Verdict::must_report).
    void on_report() { was_reported_ = true; }
    /// Call it every 100 ms. `next_stamp` is above all stamps that this node has issued.
    Verdict on_tick(const Topology& topology, bool holds_hints, Stamp next_stamp, int64_t now_ms);

  private:
    bool is_out_of_reach(const Topology& topology, NodeId member, int64_t now_ms) const;
    bool is_split(const RingTable& ring) const;

    NodeId self_;
    std::string datacenter_;
    int64_t started_ms_, last_tick_ms_;
    std::map<NodeId, int64_t> heard_ms_;
    std::set<NodeId> away_;
    size_t split_off_ = 0;               // members; 0 if the ring isn't split
    int64_t whole_at_ms_ = started_ms_;  // the last tick without a split
    bool was_reported_ = false;
    bool may_hold_hints_of_split_ = true;  // a restart forgets why its hints exist
    Stamp began_ = 0;
    int64_t counts_until_ms_ = 0;
};

}  // namespace torc
