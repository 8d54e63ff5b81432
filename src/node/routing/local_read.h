// Decides whether one read may run on this node's copy, which saves the hop to the coordinator. At level ONE
// any copy will do. At other levels the node needs a read lease, or must be able to complete the quorum by
// digests (docs/internals/replication.md).
//
// Thread rule: the worker's thread. The object is valid while the command is being routed.
#pragma once

#include <optional>

#include "node/peers/peer_layer.h"
#include "node/routing/route_input.h"

namespace torc {

class LocalRead {
  public:
    /// The command's policy must be set. `is_atomic`: it reads several keys, which must be of one moment.
    LocalRead(PeerLayer& peers, const RouteInput& in, bool is_atomic);

    /// True if the command's keys of this slot may be read here. `replicas` is their plan.
    bool serves(const ShardPlan& replicas, SlotId slot);
    /// For keys that all owners keep.
    bool serves(SlotId slot) { return serves(peers_.plans.plan(shard_of(slot)), slot); }

  private:
    bool may_skip_coordinator() const;
    bool hides_use(const ShardPlan& replicas) const;
    bool can_compare_digests(const ShardPlan& replicas, ShardId shard) const;

    PeerLayer& peers_;
    const RouteInput& in_;
    const Consistency level_;
    const bool is_atomic_;
    const bool may_skip_coordinator_;
    std::optional<LeaseHolder::Check> lease_;  // made when it is first needed
};

}  // namespace torc
