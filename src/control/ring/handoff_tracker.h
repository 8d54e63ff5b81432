// Tracks the former replicas of keys with a reduced replication factor (key_placement.h). A ring step that
// reorders a shard's owners gives such keys other replicas without moving any data. A read then needs the
// former replica, until that node reports that it has handed the keys off.
//
// Thread rule: the control thread.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "keyspace/cluster_state/cluster_core.h"

namespace torc {

class HandoffTracker {
  public:
    /// Returns the message that tells all peers in which shards this node has keys to hand off.
    static std::string report(const RingTable& ring, const ShardSet& unfinished);

    void on_ring(const RingTable& before, const RingTable& after, const KeyPlacement& placement);
    /// Ignores a message that is malformed, or that is about another ring.
    void on_report(const RingTable& ring, NodeId from, std::string_view message);
    void on_absent(NodeId node);

    const std::vector<FormerReplica>& former_replicas() const { return former_; }
    /// True if the former replicas or their ring have changed since the last call.
    bool take_changed() { return std::exchange(has_changed_, false); }

    /// Returns the contents of the file `cluster-handoffs`.
    std::string save(const RingState& ring) const;
    /// After a crash `ring` may be newer than the file. A restored replica counts as having been absent.
    void restore(std::string_view saved, const RingState& ring, const KeyPlacement& placement);

  private:
    void add(NodeId node, Copies copies, ShardId shard);
    void release_if(const std::function<bool(const FormerReplica&, ShardId)>& is_done);

    std::vector<FormerReplica> former_;
    bool has_changed_ = false;
};

}  // namespace torc
