// Decides whose writes count. A replica doesn't acknowledge a write if its coordinator
//
//   - isn't the node that it backs (docs/internals/backing.md),
//   - on a ring without backing, was declared down and may not know it yet
//     (keyspace/cluster_state/doubted_nodes.h),
//   - counted its quorum by an older ring, or
//   - is below the minimum GC epoch, so that its copies may predate purged tombstones
//     (keyspace/cluster_state/reaping_rounds.h).
//
// Thread rule: the worker's thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>

#include "node/peers/peer_links.h"

namespace torc {

class Fencing {
  public:
    /// `loop_pauses` counts how often one of this node's loops was paused.
    Fencing(ClusterCore& cluster, const ShardPlans& plans, PeerLinks& links,
            const std::atomic<uint64_t>& loop_pauses)
        : cluster_(cluster), plans_(plans), links_(links), loop_pauses_(loop_pauses) {}

    // ---- this node
    /// Counts how often peers declared this node down. A write begun before the latest time is not
    /// acknowledged.
    uint64_t times_fenced() const { return cluster_.doubts_heard(); }
    /// Counts those times and the pauses of this node's loops. What an operation read before is stale.
    uint64_t pauses() const { return loop_pauses_.load(std::memory_order_relaxed) + times_fenced(); }
    /// Stops trusting this node's copies after a pause, even before the control thread has noticed it.
    void check_for_pause() const {
        cluster_.distrust_after_pauses(loop_pauses_.load(std::memory_order_relaxed),
                                       plans_.ring().state().members.size());
    }

    // ---- peers that were declared down
    /// Tells all peers about the nodes that the topology newly declares down. This worker coordinates in
    /// their place from now on, and its requests follow the announcement on the same link.
    void announce_new_fences();
    /// Tells the peer of a new link about all such nodes.
    void announce_all_fences(PeerLink& link);
    /// Tells the link's peer that it was declared down itself.
    void announce_own_fence(PeerLink& link);
    void on_announcement(const DoubtMessage& message);

    /// The answer to a merge that was carried out. `epoch` is that of the sender's ring. Call it while the
    /// shard is locked or later: a successor of the sender that reads the key afterwards sees the merge.
    BusStatus verdict(PeerLink& link, uint64_t epoch, MergeReason reason) const;

    // ---- backing
    /// True if this replica may acknowledge a write of that node, which may be this one. Call it after the
    /// write is stored: the next node that it backs then fetches the write.
    bool backs(NodeId writer, ShardId shard) const {
        const NodeId backed = cluster_.promises.backed(shard);
        return backed == writer || backed == BackingPromises::kAnybody || needs_no_backing(writer, shard);
    }
    bool backs(NodeId writer, const ShardSet& shards) const;
    /// verdict() for a merge that is stored. `shards` is a ShardId or a ShardSet.
    template <class Shards>
    BusStatus final_verdict(PeerLink& link, uint64_t epoch, MergeReason reason, const Shards& shards) const {
        const BusStatus status = verdict(link, epoch, reason);
        const bool is_judged = status == BusStatus::done && reason == MergeReason::write;
        if (is_judged && __builtin_expect(epoch > plans_.ring().epoch(), 0) && is_gaining_shards())
            return BusStatus::doubted;
        return is_judged && !backs(link.peer, shards) ? BusStatus::doubted : status;
    }

    // ---- GC epochs
    /// Takes the GC epoch off the front of a frame, and sets the link's `is_below_gc_epoch`.
    void check_gc_epoch(PeerLink& link, BusFrameReader& reader);
    /// True if a message of this kind is served although its frame is below the minimum GC epoch.
    bool passes_below_gc_epoch(const PeerLink& link, const BusFrameHead& head, BusKind kind) const;

  private:
    void announce(PeerLink& link, NodeId node, uint64_t incarnation);
    bool is_fenced(PeerLink& link) const;
    bool is_gaining_shards() const;
    bool needs_no_backing(NodeId writer, ShardId shard) const;

    ClusterCore& cluster_;
    const ShardPlans& plans_;
    PeerLinks& links_;
    const std::atomic<uint64_t>& loop_pauses_;
    std::map<NodeId, uint64_t> announced_;  // each node's latest incarnation that was announced as down
};

}  // namespace torc
