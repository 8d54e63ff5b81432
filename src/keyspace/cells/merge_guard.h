// Tells which cells must not be merged: those of linearizable keys. A merge could bring back a key that was
// deleted without a tombstone, or a write that was never committed.
//
// The guard goes by the node's newest ring, since a thread's own ring may be older than the one under which
// another thread has already changed the key.
//
// Thread rule: create it while holding the keys' shard locks, and use it only until they are released.
#pragma once

#include <memory>
#include <string_view>

#include "cluster/ring/cell_levels.h"
#include "cluster/wire/slots.h"
#include "keyspace/cluster_state/cluster_core.h"

namespace torc {

inline constexpr std::string_view kLinearizableIsNotMerged = "ERR a linearizable key can't be merged";

class MergeGuard {
  public:
    explicit MergeGuard(const ClusterCore& cluster)
        : pinned_(cluster.pinned_copies),
          self_(cluster.self),
          newest_(cluster.topology()),
          ring_(newest_->ring.get()) {}
    /// Takes no mutex while `known`, the thread's own topology, is the newest.
    MergeGuard(const ClusterCore& cluster, const Topology& known)
        : pinned_(cluster.pinned_copies), self_(cluster.self), ring_(known.ring.get()) {
        if (__builtin_expect(known.version == cluster.topology_version(), 1)) return;
        newest_ = cluster.topology();
        ring_ = newest_->ring.get();
    }

    bool refuses(std::string_view name) const { return is_linearizable_cell(*ring_, name); }
    /// A cell written before this cluster time may be of a key that was deleted without a tombstone since.
    int64_t released_ms() const { return ring_->state().released_ms; }
    /// True if no purge or handoff may drop the cell: it is a live key in this node's copy of a group, or one
    /// that a waiting command has fetched.
    bool keeps(std::string_view name, std::string_view cell) const {
        if (!CellView::of_valid(cell).exists()) return false;
        if (!refuses(name)) return pinned_.is_pinned(name);
        const ShardId shard = shard_of(key_slot(name));
        return ring_->owns(self_, shard) || ring_->will_own(self_, shard);
    }

  private:
    const PinnedCopies& pinned_;
    NodeId self_;
    std::shared_ptr<const Topology> newest_;
    const RingTable* ring_;
};

}  // namespace torc
