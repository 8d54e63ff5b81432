// Proposes the steps of a member: it drains this node, finishes or aborts moves, gives spares a share,
// removes a member that holds up too many tombstones, and switches coordinators and levels.
//
// Thread rule: the control thread, except where a call says otherwise.
#pragma once

#include <atomic>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/io/repeated_warning.h"
#include "control/levels/factor_preparation.h"
#include "control/levels/key_move_driver.h"
#include "control/levels/level_switcher.h"
#include "control/ring/control_state.h"
#include "control/ring/majority_guard.h"
#include "control/ring/tombstone_limit.h"

namespace torc {

class RingDriver {
  public:
    RingDriver(ClusterCore& cluster, ControlState& state) : cluster_(cluster), state_(state) {}

    void on_tick();
    /// `before` is empty if the new ring belongs to another cluster.
    void on_ring_adopted(const RingState& before);
    void on_step_report(NodeId from, std::string_view payload) {
        step_reports_.on_message(state_.ring(), from, payload);
    }
    const StepReports& step_reports() const { return step_reports_; }

    /// A drain stays forced if it is repeated without `force`.
    void drain(bool force);
    void set_coordinators(Coordinators coordinators);
    /// Lets all nodes of a provisional ring coordinate. `cause` is a clause for the log.
    void end_provisional(std::string cause) { cause_of_end_ = std::move(cause); }
    void make_primary(NodeId id);

    // ---- any thread
    bool is_draining() const { return draining_; }
    void set_tombstone_limit(int64_t bytes) { tombstone_limit_.set(bytes); }
    LevelChangeQueue& level_changes() { return level_switcher_.changes(); }

  private:
    std::vector<ShardId> to_be_filled(const RingTable& table, NodeId member) const;
    bool move_is_complete(const RingState& ring) const;
    bool leads() const;
    void tend_move();
    bool begin_drain();
    bool is_own_drain(const RingState& ring) const;
    bool stop_harmful_leave(const RingState& ring);
    void end_move(const RingState& ring);
    void poll_tombstones();
    void promote_spare();
    void request_switch_for_sentinel();
    void switch_if_wanted();
    std::string_view directive_against_provisional() const;
    void end_provisional_if_wanted();
    void poll_levels();
    bool stop_stranded_move(const RingState& ring);
    void check_level_directive(const RingState& ring);
    bool groups_have_moved(const RingTable& table) const;

    ClusterCore& cluster_;
    ControlState& state_;
    StepReports step_reports_{cluster_.self};
    LevelSwitcher level_switcher_{cluster_, *state_.settings.level_host, step_reports_,
                                  [this](NodeId peer) { return state_.links.version(peer); }};
    FactorPreparation factor_preparation_{cluster_, *state_.settings.level_host, step_reports_};
    KeyMoveDriver key_moves_{cluster_, step_reports_};
    uint64_t checked_cluster_id_ = 0;  // the ring that was compared with `cluster-linearizable`
    TombstoneLimit tombstone_limit_{cluster_};
    RepeatedWarning tombstones_stay_{state_.clock};
    MajorityGuard guard_{cluster_, state_};
    std::atomic<bool> draining_{false};
    bool is_drain_forced_ = false;  // while `draining_`. No other node knows it
    std::string cause_of_end_;      // of an end_provisional() that has yet to be proposed
    // Since when nobody here knows the node that the ring's move is for, and in which epoch.
    int64_t unknown_since_ms_ = 0;
    uint64_t unknown_in_epoch_ = 0;
    // Since when the move of that epoch has been complete.
    int64_t complete_since_ms_ = 0;
    uint64_t complete_in_epoch_ = 0;
    int64_t next_tend_ms_ = 0;
};

}  // namespace torc
