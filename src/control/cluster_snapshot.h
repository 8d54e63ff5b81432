// What the control thread alone knows (who pings whom, links, how far a move is), as it last wrote it down
// for other threads. Immutable once published; replaced every 250 ms and whenever the ring or a member
// changes.
#pragma once

#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "commands/cluster_view.h"
#include "control/levels/leader_reach.h"
#include "control/levels/step_reports.h"
#include "control/primary_choice.h"
#include "control/readiness.h"

namespace torc {

class RelayTable;
class RingJoiner;
struct ControlState;

struct ClusterSnapshot {
    int64_t made_ms = 0;  // monotonic
    ClusterPicture picture;
    std::vector<ClusterLink> links;  // control links; a worker's are its own
    CatchUpState catch_up;
    /// Why TORC.RING CREATE would be refused, without and with FORCE; empty: it wouldn't.
    std::string obstacle_to_founding, obstacle_to_forced_founding;

    /// Why clients shouldn't be sent to this node; empty: they may. `has_gathered`: ClusterCore::gathered().
    std::string why_not_ready(bool has_gathered, bool can_store) const;
};

/// Thread rule: the control thread, except snapshot().
class SnapshotMaker {
  public:
    SnapshotMaker(const ClusterCore& cluster, const ControlState& state, const RingJoiner& joiner,
                  const StepReports& reports, const RelayTable& relays)
        : cluster_(cluster), state_(state), joiner_(joiner), reports_(reports), relays_(relays) {}

    Readiness& readiness() { return readiness_; }
    void refresh(int64_t clock_skew_ms, bool is_draining);
    /// Null until the first refresh().
    std::shared_ptr<const ClusterSnapshot> snapshot() const;

  private:
    ClusterMove move_progress(const RingTable& table) const;
    void add_nodes(ClusterPicture& picture, const Topology& topology, bool is_draining) const;

    const ClusterCore& cluster_;
    const ControlState& state_;
    const RingJoiner& joiner_;
    const StepReports& reports_;
    const RelayTable& relays_;
    Readiness readiness_;
    PrimaryChoice primary_choice_;
    LeaderReach leader_reach_;
    int64_t move_started_ms_ = 0;                     // wall clock, when this node first saw it
    std::shared_ptr<const RingTable> pictured_ring_;  // that snapshot_ shows
    mutable std::mutex mutex_;                        // guards snapshot_
    std::shared_ptr<const ClusterSnapshot> snapshot_;
};

/// Runs of shards with equal preference lists, in slot order. Empty without a ring.
std::vector<ClusterRange> ranges_of(const RingTable& ring);

}  // namespace torc
