#include "control/levels/factor_preparation.h"

#include <utility>

namespace torc {

bool FactorPreparation::holds_up(const RingState& ring) const {
    return ring.changes_factor() && !ring.move->is_joint &&
           reports_.member_before(ring, SwitchStage::ready) != 0;
}

void FactorPreparation::on_tick(int64_t now_ms) {
    constexpr int64_t kRetryPauseMs = 2'000;
    const std::shared_ptr<const Topology> topology = cluster_.topology();
    const RingState& ring = topology->ring->state();
    if (!holds_up(ring)) return;
    if (std::exchange(table_, topology->ring) != topology->ring) {
        topology_version_ = topology->version;
        comparison_ = nullptr;
    }
    SwitchStage& stage = reports_.own(ring).stage;
    if (stage == SwitchStage::begun && topology->is_ring_synced && cluster_.seen_by_all(topology_version_))
        stage = SwitchStage::quiet;
    if (reports_.member_before(ring, SwitchStage::quiet) != 0 || now_ms < next_attempt_ms_) return;

    if (comparison_ == nullptr) comparison_ = host_.compare(table_->next_owned(cluster_.self));
    if (comparison_->shards_left.load() != 0) return;
    if (comparison_->has_failed.load()) {
        comparison_ = nullptr;
        next_attempt_ms_ = now_ms + kRetryPauseMs;
    } else {
        stage = SwitchStage::ready;
    }
}

}  // namespace torc
