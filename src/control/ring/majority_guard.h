// Keeps this node from proposing a step that would take a majority away (cluster/paxos/majority_loss.h).
//
// Thread rule: the control thread.
#pragma once

#include <optional>

#include "cluster/paxos/majority_loss.h"
#include "keyspace/cluster_state/cluster_core.h"

namespace torc {

struct ControlState;

class MajorityGuard {
  public:
    MajorityGuard(const ClusterCore& cluster, const ControlState& state) : cluster_(cluster), state_(state) {}

    /// A member whose disk takes no writes counts as down.
    Presence presence_of(NodeId id) const;
    /// Nothing also if the ring doesn't allow the step.
    std::optional<MajorityLoss> loss_by(const RingStep& step) const;
    /// By the move that is under way.
    std::optional<MajorityLoss> loss_by_move() const;
    /// The same, but a member counts as up only if it has confirmed the ring's epoch. One that failed just
    /// before the move began may not be a suspect yet.
    std::optional<MajorityLoss> loss_by_finishing() const;

  private:
    std::optional<MajorityLoss> find_loss(const RingState& next, const PresenceOf& presence) const;

    const ClusterCore& cluster_;
    const ControlState& state_;
};

}  // namespace torc
