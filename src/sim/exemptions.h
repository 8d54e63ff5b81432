// Records when a simulated cluster may break the guarantees of the default level. Each question below stands
// for an exception that docs/cluster/concepts.md names, so a check that asks them accepts nothing else.
//
// Thread rule: the simulator's.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "sim/sim_cluster.h"
#include "sim/sim_period.h"
#include "sim/sim_units.h"

namespace torc {

class Exemptions {
  public:
    /// A coordinator acts for 400 ms on a majority's last answer. The rest is a margin.
    static constexpr int64_t kStaleUs = 600 * kMs;
    /// A replica that has missed a write in a healthy cluster gets it within this time, by anti-entropy.
    static constexpr int64_t kRepairUs = 5 * kSecond;

    /// Notes the cuts and unnoticed pauses. Call it after each step in which one may begin or end.
    void observe(SimCluster& cluster);
    /// Notes that one machine has lost data: by a power loss, a damaged or old directory, or for good.
    void note_data_loss(int64_t now_us);
    /// Notes a pause in which a machine's monotonic clock stood still.
    void note_unnoticed_pause(SimPeriod pause);
    /// Notes that all nodes are up and in sync, and hold no hints.
    void note_quiet(int64_t now_us) { quiet_us_.push_back(now_us); }

    /// Returns whether a read, a condition or an expiry during `access` may miss a write that a majority of
    /// the key's replicas acknowledged during `write`.
    bool may_miss(SimPeriod write, SimPeriod access) const;
    /// Returns whether a write that was sent to `machine` at `sent_us`, and ended in doubt, may have run
    /// without seeing a write that was acknowledged at `acknowledged_us`. It can't if it was sent later, or
    /// if the machine was cut off from kStaleUs before it until then.
    bool may_have_raced(unsigned machine, int64_t sent_us, int64_t acknowledged_us) const;
    /// Returns when a write that fallback replicas may have acknowledged has reached the key's own replicas,
    /// or SimPeriod::kForever.
    int64_t hints_delivered_us(int64_t acknowledged_us) const;
    bool has_lost_data(int64_t by_us) const { return first_loss_us_ <= by_us; }

  private:
    /// The accesses of one period may miss the writes of another.
    struct Gap {
        SimPeriod writes, accesses;
    };

    std::vector<Gap> gaps_;
    std::map<unsigned, std::vector<SimPeriod>> isolations_;  // by machine: nothing that it sent arrived
    std::vector<int64_t> quiet_us_;                          // ascending
    int64_t first_loss_us_ = SimPeriod::kForever;
    int64_t observed_us_ = -1;
    size_t pauses_seen_ = 0;
};

}  // namespace torc
