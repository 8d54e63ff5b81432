// One member's part while keys move to their new slots (docs/internals/colocation.md). It reports these
// stages, each once all members have reached the one before:
//
//   quiet        its workers create no more keys under their earlier names
//   handed_off   it has moved the keys of the shards that it is the first owner of
//   ready        none of its copies, hints included, has a value under an earlier name
//
// Keys move only while all members are up, and no other change of the ring is under way.
//
// Thread rule: the control thread.
#pragma once

#include "cluster/paxos/ring_agreement.h"
#include "control/levels/step_reports.h"
#include "keyspace/cluster_state/cluster_core.h"

namespace torc {

class KeyMoveDriver {
  public:
    /// The references outlive this.
    KeyMoveDriver(ClusterCore& cluster, StepReports& reports) : cluster_(cluster), reports_(reports) {}

    /// Acts on the published topology. Returns the step that this node should propose, if `may_propose`.
    std::optional<RingStep> on_tick(bool may_propose);

  private:
    void advance(const Topology& topology);

    ClusterCore& cluster_;
    StepReports& reports_;
    uint64_t epoch_ = 0, first_topology_ = 0;  // the version in which that epoch was first seen
};

}  // namespace torc
