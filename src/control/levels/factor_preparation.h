// One member's part in a change of the replication factor. A write on three of five replicas may be on only
// one of the three that remain, so the replicas that stay have to catch up too. They stay in sync meanwhile.
// The member reports two stages of SwitchStage:
//
//   quiet   its writes under earlier rings have ended. All later ones have a quorum of the next owners
//   ready   since all members were quiet, it has compared each shard that it will own with all present owners
//
// Thread rule: the control thread. Times are monotonic.
#pragma once

#include <cstdint>
#include <memory>

#include "control/levels/level_host.h"
#include "control/levels/step_reports.h"
#include "keyspace/cluster_state/cluster_core.h"

namespace torc {

class FactorPreparation {
  public:
    /// The references outlive this.
    FactorPreparation(const ClusterCore& cluster, LevelHost& host, StepReports& reports)
        : cluster_(cluster), host_(host), reports_(reports) {}

    /// Acts on the published topology. A comparison that fails is repeated.
    void on_tick(int64_t now_ms);
    /// True if the ring changes its factor, and some member isn't ready for the next step.
    bool holds_up(const RingState& ring) const;

  private:
    const ClusterCore& cluster_;
    LevelHost& host_;
    StepReports& reports_;
    std::shared_ptr<const RingTable> table_;  // that is being prepared
    uint64_t topology_version_ = 0;           // at the first sight of it
    std::shared_ptr<const LevelHost::Comparison> comparison_;
    int64_t next_attempt_ms_ = 0;
};

}  // namespace torc
