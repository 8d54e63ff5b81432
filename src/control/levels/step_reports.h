// The members' reports on how far they have prepared the ring's next step, during a move of linearizable
// keys, a change of the replication factor or a switch. Each member sends its report to all others, because
// any of them may propose that step.
//
// Message: u64 cluster id, u64 epoch, u8 SwitchStage, 128 bytes with one bit per shard, text failure.
//
// Thread rule: the control thread. Times are monotonic.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/gossip/membership.h"
#include "cluster/ring/ring.h"

namespace torc {

/// A member enters a stage only when all members have reached the one before (SwitchPreparation).
enum class SwitchStage : uint8_t {
    begun,
    quiet,       // its commands on the switching keys have ended
    handed_off,  // it holds no data for other nodes
    ready,       // its copies equal those of the other owners, and are synced
};

struct StepReport {
    uint64_t cluster_id = 0, epoch = 0;
    SwitchStage stage = SwitchStage::begun;
    ShardSet groups;      // that the sender found ready for the next step while it led them
    std::string failure;  // why the sender can't take part in the switch: a predicate, like "is stopping"
    friend bool operator==(const StepReport&, const StepReport&) = default;
};

class StepReports {
  public:
    explicit StepReports(NodeId self) : self_(self) {}

    /// This node's report under that ring, to be filled in. It starts empty in each epoch.
    StepReport& own(const RingState& ring);
    /// Returns messages with this node's report if it has changed, or is due to be repeated.
    std::vector<Outgoing> take_outgoing(const RingState& ring, int64_t now_ms);
    /// A malformed message is ignored, and so is one from outside the ring.
    void on_message(const RingState& ring, NodeId from, std::string_view payload);

    // ---- These count only the reports made under `ring`.
    ShardSet ready_groups(const RingState& ring) const;
    bool has_reached(const RingState& ring, NodeId member, SwitchStage stage) const;
    /// The first member that hasn't reached the stage; 0 if all have.
    NodeId member_before(const RingState& ring, SwitchStage stage) const;
    /// A clause that names a member and its failure; empty if there is none.
    std::string failure(const RingState& ring) const;

  private:
    const StepReport* find(const RingState& ring, NodeId member) const;

    const NodeId self_;
    std::map<NodeId, StepReport> reports_;  // the latest of each member
    std::optional<StepReport> sent_;
    int64_t repeat_ms_ = 0;
};

}  // namespace torc
