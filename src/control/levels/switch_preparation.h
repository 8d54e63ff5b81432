// One member's work between the two ring steps of a level switch. Its goal is that all owners of a switching
// key have equal copies on disk, and that no other node has one. It passes the stages of SwitchStage:
//
//   quiet        all workers use the ring, and have finished what they began before
//   handed_off   once all members are quiet: hints have gone home, and copies of former shards are dropped
//   ready        once all have handed off: the copies are equal, and the log is synced
//
// Leaderless copies become equal by comparing each shard with all other owners. Linearizable copies are equal
// when every owner has acknowledged all that the leader had when the last member became quiet.
//
// Thread rule: the control thread.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>

#include "control/levels/level_host.h"
#include "control/levels/step_reports.h"
#include "keyspace/cluster_state/cluster_core.h"

namespace torc {

class SwitchPreparation {
  public:
    /// Created at the first sight of the switch in `topology`. The references outlive this.
    SwitchPreparation(const ClusterCore& cluster, LevelHost& host, const Topology& topology);

    const RingState& ring() const { return table_->state(); }
    /// Does what can be done now, and notes the result in this node's report.
    void advance(StepReports& reports);

  private:
    bool has_handed_off();
    ShardSet drained_groups(const ShardSet& candidates);
    bool has_equal_copies(const StepReports& reports, StepReport& own);

    const ClusterCore& cluster_;
    LevelHost& host_;
    const std::shared_ptr<const RingTable> table_;
    const uint64_t topology_version_;
    ShardSet may_hold_foreign_;
    std::map<ShardId, Position> last_entries_;  // of the groups that this node leads, once all were quiet
    std::shared_ptr<const LevelHost::Comparison> comparison_;
    std::optional<Lsn> sync_lsn_;
};

}  // namespace torc
