// One worker's use of the node's read leases (keyspace/cluster_state/read_leases.h). While reads want them,
// it requests them on each link that a peer's thread has dialled to this one, because that thread's writes
// come by that link. And it tells whether a read may be answered from this node's copy alone.
//
// Thread rule: the worker's thread.
#pragma once

#include <cstdint>
#include <optional>

#include "node/peers/consistency_levels.h"
#include "node/peers/lease_clock.h"
#include "node/peers/lease_grantor.h"
#include "node/peers/own_copy.h"

namespace torc {

class LeaseHolder {
  public:
    LeaseHolder(ClusterCore& cluster, const LiveSettings& live, const NodeClock& clock, ShardPlans& plans,
                OwnCopy& own_copy, PeerLinks& links, LeaseGrantor& own_grantor)
        : cluster_(cluster),
          live_(live),
          clock_(clock),
          plans_(plans),
          own_copy_(own_copy),
          links_(links),
          own_grantor_(own_grantor) {}

    // ---- reads
    /// Judges the keys of one read, at the time of its construction.
    class Check {
      public:
        /// True if the slot's keys need no other replica. The answer is final only under the shard's lock.
        bool covers(SlotId slot) const { return holder_ != nullptr && holder_->covers(slot, now_ms_); }

      private:
        friend class LeaseHolder;
        LeaseHolder* holder_ = nullptr;  // null: this read must ask other replicas
        int64_t now_ms_ = 0;
    };
    /// Reads the clock itself, because the process may have been paused since this loop iteration began.
    Check check(const ClientCore& client, Consistency level);

    // ---- renewal
    /// Call it in each loop iteration. Returns true if it has requested leases.
    bool renew_if_due(int64_t now_ms) {
        return now_ms >= renew_ms_ && (has_requested_ || cluster_.leases.is_wanted(now_ms)) && renew();
    }
    /// When the leases must be renewed, or INT64_MAX.
    int64_t next_due_ms() const { return has_requested_ ? renew_ms_ : INT64_MAX; }
    void on_grant(NodeId grantor, uint64_t epoch, const LeaseGrant& grant);
    /// Returns the leases at once if this node is about to stop, so that no write waits for their end.
    void on_topology_change();

  private:
    int64_t read_clocks_ms();
    bool covers(SlotId slot, int64_t now_ms);
    void note_demand(int64_t now_ms);
    std::optional<int64_t> held_since_ms(const ShardPlan& plan) const;
    bool may_hold() const;
    bool renew();
    void give_up();
    void send(const LeaseRequest& request);

    ClusterCore& cluster_;
    const LiveSettings& live_;
    LeaseClock clock_;
    ShardPlans& plans_;
    OwnCopy& own_copy_;
    PeerLinks& links_;
    LeaseGrantor& own_grantor_;
    ReadLeases::Held held_;
    int64_t renew_ms_ = 0, counts_reads_until_ms_ = 0;
    size_t recent_reads_ = 0;
    bool has_requested_ = false;  // since the leases were given up
};

}  // namespace torc
