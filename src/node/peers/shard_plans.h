// One worker's view of the ring: the topology of this loop iteration, and each shard's replicas and
// coordinator (keyspace/cluster_state/shard_plan.h). A plan is computed when it is first needed, and again
// after the topology has changed.
//
// Thread rule: the worker's thread.
#pragma once

#include <algorithm>
#include <map>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "keyspace/cluster_state/cluster_core.h"
#include "keyspace/cluster_state/shard_plan.h"
#include "node/peers/loop_clock.h"

namespace torc {

/// The node that coordinates the shard; 0 if none of its replicas is usable.
inline NodeId coordinator_of(const ShardPlan& plan) {
    return plan.best < 0 ? 0 : plan.replicas[static_cast<size_t>(plan.best)].id;
}

/// The shard's coordinator if that is another node, else 0.
inline NodeId remote_coordinator_of(const ShardPlan& plan) {
    return plan.best == plan.self ? 0 : coordinator_of(plan);
}

class ShardPlans {
  public:
    using SharedPlan = std::shared_ptr<const ShardPlan>;

    ShardPlans(ClusterCore& cluster, const LoopClock& clock);

    /// Takes the node's newest topology. Returns true if it differs from the last one.
    bool refresh();

    const Topology& topology() const { return *topology_; }
    const RingTable& ring() const { return *topology_->ring; }
    /// The epoch of ring(), or a higher one that this node has seen on a peer's frame.
    uint64_t newest_epoch() const { return std::max(ring().epoch(), cluster_.epoch_heard()); }
    /// True if a peer has a newer ring, whose quorums may not overlap those of ring() (invariant 15).
    bool awaits_newer_ring() const { return newest_epoch() != ring().epoch(); }
    /// True if this node is the ring's only member.
    bool is_alone() const;
    bool has_usable_peer() const;

    /// The result is valid until the next call for that shard. To keep it longer, copy shared_plan().
    const ShardPlan& plan(ShardId shard) { return *shared_plan(shard); }
    const SharedPlan& shared_plan(ShardId shard) { return current(plans_[shard], shard, kAllOwners); }
    /// The replicas of keys whose policy asks for fewer copies. Their coordinator is that of plan(shard).
    const ShardPlan& plan(ShardId shard, Copies copies) { return *shared_plan(shard, copies); }
    const SharedPlan& shared_plan(ShardId shard, Copies copies) {
        return __builtin_expect(copies == kAllOwners, 1) ? shared_plan(shard) : reduced_plan(shard, copies);
    }
    void prefetch(ShardId shard) const {
        if (distinct_.size() < kMaxSharedPlans) return;
        const char* const plan = reinterpret_cast<const char*>(plans_[shard].get());
        for (size_t at = 0; at < sizeof(ShardPlan); at += 64) __builtin_prefetch(plan + at);
    }
    /// The largest number of copies among the keys of these changes.
    Copies copies_of(std::string_view changes) const;
    /// The shards of these changes.
    static ShardSet shards_of(std::string_view changes);
    /// True if the shard has a replica on another node.
    bool has_others(ShardId shard);

    /// True if this node is the shard's first replica, and has coordinated it for long enough that a fallback
    /// coordinator's writes have arrived. Whether it may rely on its copy is for own_copy.h to say.
    bool is_preferred_coordinator(ShardId shard) { return is_preferred_coordinator(plan(shard), shard); }
    bool is_preferred_coordinator(const ShardPlan& plan, ShardId shard) const {
        return plan.self_owns() && plan.self == plan.first && plan.best == plan.self && is_handed_over(shard);
    }
    /// True if this node has taken the shard, and the fallback coordinator must have noticed by now.
    bool is_handed_over(ShardId shard) const {
        return cluster_.taken(shard) && clock_.now_ms() >= cluster_.taken_since_ms(shard) + kHandoverMs;
    }
    /// True if a ring step has given the shard another coordinator within that time, without a handover.
    bool was_reassigned(ShardId shard, int64_t within_ms = kHandoverMs) const {
        return __builtin_expect(clock_.now_ms() < last_reassigned_ms_ + within_ms, 0) &&
               clock_.now_ms() < reassigned_ms_[shard] + within_ms;
    }
    /// False while coordination of the shard moves to or from this node.
    bool has_taken(ShardId shard) const {
        return cluster_.taken(shard) && topology_->handover == HandoverStage::none;
    }
    /// The lowest sequence number of the stream ids that this node makes. It is 0 for the preferred
    /// coordinator. Each fallback coordinator has a range of its own, so no two nodes make the same id.
    uint64_t min_stream_sequence(ShardId shard);

    /// Records that replicas of the shard differed. For a second, its reads then go to its coordinator.
    void note_mismatch(ShardId shard);
    bool had_recent_mismatch(ShardId shard) const { return clock_.now_ms() < mismatch_until_ms_[shard]; }

    /// Records that a replica couldn't use a patch. The patches that follow it in a pipeline build on it and
    /// fail too, so for a second the shard's small cells are sent whole, which ends the series.
    void note_unusable_patch(ShardId shard);
    bool had_unusable_patch(ShardId shard) const {
        return clock_.now_ms() < last_whole_until_ms_ && clock_.now_ms() < whole_until_ms_[shard];
    }

  private:
    /// A fallback coordinator learns by gossip that the preferred one is in sync. Until then both coordinate.
    static constexpr int64_t kHandoverMs = 2000;
    static constexpr size_t kMaxSharedPlans = 32;

    const SharedPlan& current(SharedPlan& plan, ShardId shard, Copies copies) {
        const bool stale =
            plan->version != topology_->version || (plan->self >= 0 && plan->taken != cluster_.taken(shard));
        if (__builtin_expect(stale, 0)) compute(plan, shard, copies);
        return plan;
    }
    void note_reassigned(std::span<const NodeId> earlier_coordinators);
    void compute(SharedPlan& plan, ShardId shard, Copies copies);
    const SharedPlan& reduced_plan(ShardId shard, Copies copies);

    ClusterCore& cluster_;
    const LoopClock& clock_;
    std::shared_ptr<const Topology> topology_;
    std::vector<SharedPlan> plans_;
    std::map<std::pair<ShardId, Copies>, SharedPlan> reduced_plans_;
    /// Shards with equal plans share one, so that the few plans of a small cluster stay in the CPU's cache.
    std::vector<SharedPlan> distinct_;
    std::vector<int64_t> mismatch_until_ms_;
    std::vector<int64_t> whole_until_ms_;
    int64_t last_whole_until_ms_ = INT64_MIN;
    std::vector<int64_t> reassigned_ms_ = std::vector<int64_t>(kShards, INT64_MIN);
    int64_t last_reassigned_ms_ = INT64_MIN;
};

}  // namespace torc
