// Decides whether a read's answers suffice, without I/O. Quorum::met() counts the present replicas. A read
// must also overlap the quorums of former and next replicas (docs/internals/membership.md).
//
// Thread rule: one thread at a time.
#pragma once

#include <algorithm>

#include "keyspace/cluster_state/shard_plan.h"

namespace torc {

class ReadQuorum : public Quorum {
  public:
    struct Terms {
        Consistency level = Consistency::quorum;
        bool sloppy = false;       // as in ConsistencyLevels
        uint64_t epoch = 0;        // of the plan's ring
        bool needs_former = true;  // otherwise all former replicas may stay silent
    };
    ReadQuorum() = default;
    /// Counts this node's copy if it is a present replica. `plan` must outlive the value.
    ReadQuorum(const ShardPlan& plan, Terms terms);

    /// This node's copy is damaged. A quorum of the others must answer, or all of them if they are fewer.
    void discount_own_copy();
    /// `node` may still have to hand off a key that had so many `replicas` before a switch of coordinators.
    void add_former(NodeId node, size_t replicas);
    void count_former(NodeId node) { std::erase(former_, node); }
    bool awaits_former(NodeId node) const { return std::ranges::count(former_, node) != 0; }
    bool lacks_former() const { return terms_.needs_former && !former_.empty(); }

    /// True if a client may see what the counted replicas hold, unless is_outdated().
    bool suffices() const { return finds_earlier_writes() && overlaps_next_quorums(); }
    /// That is enough before a write, which gets its own quorum of the next replicas.
    bool finds_earlier_writes() const;
    bool overlaps_former_quorums() const;
    bool overlaps_next_quorums() const;
    /// True if the answers may be no quorum of the ring with that epoch (invariant 15).
    bool is_outdated(uint64_t epoch) const { return epoch != terms_.epoch; }
    Consistency level() const { return terms_.level; }

  private:
    bool has_all_next_replicas() const;

    const ShardPlan* plan_ = nullptr;
    Terms terms_;
    bool own_damaged_ = false;
    std::vector<NodeId> former_;         // that haven't answered yet
    size_t former_minority_ = SIZE_MAX;  // so many nodes can't have been a write's quorum
};

}  // namespace torc
