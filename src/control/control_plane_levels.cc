// The control plane's work for linearizable keys: joint moves and level switches (control/levels/).
#include <utility>

#include "base/io/log.h"
#include "control/control_plane.h"
#include "control/levels/joint_move.h"

namespace torc {

void ControlPlane::tend_levels() {
    const int64_t now_ms = now().monotonic_ms;
    std::optional<RingStep> step = level_switcher_.on_tick(now_ms, wish_ == 0);
    const std::shared_ptr<const RingTable> table = cluster_.topology()->ring;
    const RingState& ring = table->state();
    if (ring.member(settings_.self.id) == nullptr) return;
    check_level_directive(ring);
    const bool moves_groups = ring.move && !ring.linearizable.empty();
    if (moves_groups) {
        ShardSet& ready = step_reports_.own(ring).groups;
        ready |= groups_ready_to_move(*settings_.level_host, *table, moving_groups(*table) & ~ready);
    }
    // The report goes first, so that a failure is known by the time of the abort.
    if (moves_groups || ring.level_switch)
        for (const Outgoing& out : step_reports_.take_outgoing(ring, now_ms))
            send(out.to, kStepReport, out.payload);
    if (!step) return;
    step->now_ms = clock_.wall_ms();
    wish_ = agreement_.propose(*step, now_ms);
}

/// Aborts a move, or ends a drain, that a stranded shard would hold up for good. Returns false if there is
/// none.
bool ControlPlane::stop_stranded_move(const RingState& ring) {
    if ((!ring.move && !draining_) || cluster_.topology()->ring->epoch() != ring.epoch) return false;
    const std::string obstacle = obstacle_to_moving(cluster_, now().monotonic_ms);
    if (obstacle.empty()) return false;
    if (!ring.move) {
        note("This node can't be drained: " + obstacle);
        const std::lock_guard guard(mutex_);
        status_.draining = draining_ = false;
        return true;
    }
    note_once("The move is aborted: " + obstacle);
    if (ring.move->kind != RingMove::Kind::leave) send(ring.move->subject, kJoinRefusal, obstacle);
    RingStep step;
    step.kind = RingStep::Kind::abort;
    step.of_epoch = ring.epoch;
    wish_ = agreement_.propose(step, now().monotonic_ms);
    return true;
}

void ControlPlane::check_level_directive(const RingState& ring) {
    if (std::exchange(checked_cluster_id_, ring.cluster_id) == ring.cluster_id) return;
    if (!settings_.is_linearizable || ring.linearizable.covers_all()) return;
    log_notice(
        "cluster-linearizable is ignored, because this cluster exists already and has leaderless keys. Use "
        "TORC.RING LINEARIZABLE ADD");
}

/// True if the consensus groups allow the move's next step.
bool ControlPlane::groups_have_moved(const RingTable& table) const {
    const RingState& ring = table.state();
    return ring.linearizable.empty() || (moving_groups(table) & ~step_reports_.ready_groups(ring)).none();
}

void ControlPlane::log_levels(const RingState& before, const RingState& after) {
    if (after.level_switch && !before.level_switch)
        log_notice("Commands wait while their keys change their level or their group");
    if (after.linearizable == before.linearizable && after.has_one_group == before.has_one_group) return;
    if (after.linearizable.empty()) return log_notice("No keys are linearizable any more");
    log_notice("Linearizable prefixes: {}, in {}", after.linearizable.prefixes.size(),
               after.has_one_group ? "one group" : "one group per shard");
}

}  // namespace torc
