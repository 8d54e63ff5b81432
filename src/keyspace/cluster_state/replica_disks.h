// Compares the disks of a shard's replicas (docs/internals/disk-faults.md). Only live replicas count.
//
// Thread rule: any thread. The topology must outlive the object.
#pragma once

#include "keyspace/cluster_state/cluster_core.h"

namespace torc {

class ReplicaDisks {
  public:
    ReplicaDisks(const Topology& topology, const ClusterCore& cluster)
        : topology_(topology), self_(cluster.self), own_(cluster.disk.load(std::memory_order_relaxed)) {}

    /// A node that has reported nothing counts as healthy.
    DiskState state_of(NodeId node) const;
    /// True if the node's log fails, so that a cell that it reports may be only in its memory.
    bool may_lose_what_it_has(NodeId node) const { return state_of(node) == DiskState::unwritable; }
    /// True if another node's replica has a disk in a better state than that.
    bool has_better_peer(ShardId shard, DiskState than) const;
    /// True if this node leaves the shard to a replica with a better disk.
    bool yields(ShardId shard) const { return own_ != DiskState::healthy && has_better_peer(shard, own_); }
    /// The node `without` counts as faulty.
    bool has_healthy_majority(ShardId shard, NodeId without = 0) const;
    /// True if the other replicas of one of this node's shards are a healthy majority.
    bool is_replaceable() const;
    /// True if faulty disks leave less than a majority of the replicas able to store more data.
    bool lacks_room(ShardId shard) const {
        return (topology_.has_disk_faults || refuses_data(own_)) && has_too_few_with_room(shard);
    }

  private:
    bool has_too_few_with_room(ShardId shard) const;
    template <class Predicate>
    size_t count_live(ShardId shard, Predicate holds) const;

    const Topology& topology_;
    const NodeId self_;
    const DiskState own_;
};

}  // namespace torc
