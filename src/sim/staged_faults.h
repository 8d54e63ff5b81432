// Sequences of faults that aim at a group's leader and replicas in their roles. Chance rarely produces them,
// and each one breaks a looser protocol. The design survives them all, but clients may see errors meanwhile.
#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "base/random/rng.h"
#include "sim/fault_class.h"
#include "sim/sim_cluster.h"

namespace torc {

class StagedFaults {
  public:
    StagedFaults(SimCluster& cluster, bool always_sync, uint64_t seed)
        : cluster_(cluster), always_sync_(always_sync), rng_(seed) {}

    /// Call this ten times a second. It begins a sequence only if `may_strike`, and only in a healthy
    /// cluster.
    void step(bool may_strike);
    /// Returns true from the beginning of a sequence until the cluster has recovered from it.
    bool is_active() const { return is_active_; }
    const FaultCounts& counts() const { return counts_; }

  private:
    void cast_roles();
    void wake_deposed_leader();
    void lose_acknowledged_entries();
    void kill_leader_with_uncommitted_entries();
    void disturb_election();
    void lose_unsynced_entries();
    void fail_over_to_slow_clocks();

    /// Schedules an action this long after the previous one of the sequence.
    void then(int64_t us, std::function<void()> action);
    int64_t between_ms(int64_t least, int64_t most);
    void isolate(unsigned machine);
    void kill(unsigned machine, bool loses_power);
    void restart(unsigned machine);
    void count(FaultClass fault) { ++counts_[static_cast<size_t>(fault)]; }
    unsigned leader() const { return replicas_.front(); }

    SimCluster& cluster_;
    const bool always_sync_;
    Rng rng_;
    std::vector<unsigned>
        replicas_;  // the machines of one group: its leader, then the others in random order
    int64_t last_action_us_ = 0;
    bool is_active_ = false;
    FaultCounts counts_{};
};

}  // namespace torc
