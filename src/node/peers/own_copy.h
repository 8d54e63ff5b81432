// Says what a command needs before it can use this node's copy of a shard (invariants 2 and 26).
// docs/internals/backing.md has the table, and the rule for rings without backing.
//
// Thread rule: the worker's thread.
#pragma once

#include <cstdint>
#include <utility>

#include "base/config/consistency.h"
#include "node/peers/lease_clock.h"
#include "node/peers/shard_plans.h"

namespace torc {

/// How a command uses the copy.
enum class Use : uint8_t {
    read,         // of named keys
    blind_write,  // its effect is right whatever this node has missed
    write,        // any other write to named keys
    whole_shard,  // undeclared keys, a walk or a flush. Ask only with backing, and above level `one`
};

/// In ascending order of what they ask.
enum class Need : uint8_t {
    nothing,
    digests,      // other replicas compare the keys after the command has run, unless a lease covers them
    live_read,    // the keys are read from the replicas that answer in time, however few
    quorum_read,  // they are read from a quorum, or else the command fails
    comparison,   // the shard is compared with a majority
    wait,         // until this node is backed or current, or another node can run the command
};

class OwnCopy {
  public:
    /// `inputs` counts the reads from this thread's clients.
    OwnCopy(const ClusterCore& cluster, ShardPlans& plans, const LoopClock& loop_clock,
            const NodeClock& clock, const std::atomic<uint64_t>& inputs)
        : cluster_(cluster), plans_(plans), loop_clock_(loop_clock), clock_(clock), inputs_(inputs) {}

    Need need_of(ShardId shard, Use use, Consistency level, Copies copies = kAllOwners);
    /// True if a write at `quorum` needs nothing.
    bool is_trusted(ShardId shard) { return is_trusted(plans_.plan(shard), shard); }
    bool is_trusted(const ShardPlan& plan, ShardId shard) {
        if (!uses_backing()) return plans_.is_preferred_coordinator(plan, shard);
        return plan.taken && plan.best == plan.self && is_current(shard);
    }
    /// False while the shard moves to or from this node, or another node may have renewed its keys.
    bool may_expire(ShardId shard) {
        return plans_.has_taken(shard) && (!uses_backing() || is_trusted(shard));
    }

    bool uses_backing() const { return cluster_.promises.is_on(); }
    /// These three need backing.
    bool is_backed(ShardId shard) {
        return is_recent(cluster_.backers.backed_at_ms(shard), BackingAnswers::kBackedMs);
    }
    bool is_current(ShardId shard) {
        return is_recent(cluster_.backers.current_at_ms(shard), BackingAnswers::kCurrentMs);
    }
    bool is_all_current() {
        return is_recent(cluster_.backers.all_current_at_ms(), BackingAnswers::kCurrentMs);
    }
    /// True if so many of the shard's replicas in this datacenter are alive that they could back a node.
    bool has_live_majority(ShardId shard) {
        return is_met_by_live(plans_.plan(shard), Consistency::local_quorum, 0);
    }

  private:
    Need need_of_write(const ShardPlan& plan, ShardId shard, bool is_blind, Consistency level, Copies copies);
    Need need_without_majority(const ShardPlan& plan, ShardId shard, bool is_blind, Consistency level,
                               Copies copies);
    Need need_of_whole_shard(const ShardPlan& plan, ShardId shard, Consistency level);
    bool other_datacenters_suffice(const ShardPlan& plan, Consistency level) const;
    size_t live_fallbacks(const ShardPlan& plan) const;
    static bool is_met_by_live(const ShardPlan& plan, Consistency level, size_t fallbacks);

    /// The clock is read again for new input and after the loop's own clock, so that a pause can't pass
    /// unseen between the reading and a command's arrival or its time of expiry.
    bool is_recent(int64_t requested_ms, int64_t lasts_ms) {
        const std::pair occasion{loop_clock_.now_ns(), inputs_.load(std::memory_order_relaxed)};
        if (__builtin_expect(std::exchange(read_for_, occasion) != occasion, 0)) read_clock();
        return requested_ms > paused_at_ms_ && now_ms_ < requested_ms + lasts_ms;
    }
    void read_clock();

    const ClusterCore& cluster_;
    ShardPlans& plans_;
    const LoopClock& loop_clock_;
    LeaseClock clock_;
    const std::atomic<uint64_t>& inputs_;
    std::pair<int64_t, uint64_t> read_for_;
    int64_t now_ms_ = 0;
    int64_t paused_at_ms_ = BackingAnswers::kNever;  // the monotonic clock may have stopped then
};

}  // namespace torc
