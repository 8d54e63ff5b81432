#include "control/levels/switch_preparation.h"

#include <algorithm>

#include "cluster/ring/level_steps.h"
#include "control/levels/admission_terms.h"

namespace torc {

SwitchPreparation::SwitchPreparation(const ClusterCore& cluster, LevelHost& host, const Topology& topology)
    : cluster_(cluster),
      host_(host),
      table_(topology.ring),
      topology_version_(topology.version),
      may_hold_foreign_(~table_->owned(cluster.self)) {}

void SwitchPreparation::advance(StepReports& reports) {
    StepReport& own = reports.own(ring());
    if (has_factor_for(cluster_.placement.factors(), ring().level_switch->keys))
        own.failure = kHasFactorPolicy;
    if (cluster_.topology()->handover != HandoverStage::none) own.failure = "is stopping";
    if (!own.failure.empty()) return;

    if (own.stage == SwitchStage::begun && cluster_.seen_by_all(topology_version_))
        own.stage = SwitchStage::quiet;
    if (reports.member_before(ring(), SwitchStage::quiet) != 0) return;

    if (switch_releases_keys(ring())) own.groups |= drained_groups(~reports.ready_groups(ring()));
    if (own.stage == SwitchStage::quiet && has_handed_off()) own.stage = SwitchStage::handed_off;
    if (reports.member_before(ring(), SwitchStage::handed_off) != 0) return;

    if (!sync_lsn_ && has_equal_copies(reports, own)) sync_lsn_ = host_.start_sync();
    if (!sync_lsn_ || !host_.is_synced(*sync_lsn_)) return;
    host_.note_prepared(ring().epoch);
    own.stage = SwitchStage::ready;
}

/// Each shard has to be free of foreign data only once, since later hints are those of keys that don't
/// switch.
bool SwitchPreparation::has_handed_off() {
    for_each_shard(may_hold_foreign_, [&](ShardId shard) {
        may_hold_foreign_[shard] = cluster_.foreign(*table_, shard).bytes > 0;
    });
    return may_hold_foreign_.none();
}

ShardSet SwitchPreparation::drained_groups(const ShardSet& candidates) {
    return groups_where(host_, *table_, candidates, [&](ShardId shard, const GroupSight& group) {
        if (!group.serves_in(ring().epoch)) return false;
        const GroupStatus& status = group.status;
        // Keys that don't switch go on being written, so the followers may never have the very last entry.
        Position& awaited = last_entries_[shard];
        if (awaited.term != status.last.term) awaited = status.last;
        return std::ranges::all_of(table_->owners(shard), [&](NodeId owner) {
            const GroupStatus::Follower* const follower = group.follower(owner);
            return owner == cluster_.self || (follower != nullptr && follower->is_in_sync &&
                                              follower->lag <= status.last.number - awaited.number);
        });
    });
}

bool SwitchPreparation::has_equal_copies(const StepReports& reports, StepReport& own) {
    const ShardSet& owned = table_->owned(cluster_.self);
    if (switch_gains_keys(ring())) {
        if (comparison_ == nullptr) comparison_ = host_.compare(owned);
        const bool has_ended = comparison_->shards_left.load() == 0;
        if (comparison_->has_failed.load()) own.failure = "couldn't compare its keys with all other owners";
        if (!has_ended || !own.failure.empty()) return false;
    }
    if (!switch_releases_keys(ring())) return true;
    // A redo file that is still being applied would overwrite the keys after the switch.
    const auto is_transferring = [](ShardId, const GroupSight& group) {
        return group.status.is_transferring;
    };
    return reports.ready_groups(ring()).all() && groups_where(host_, *table_, owned, is_transferring).none();
}

}  // namespace torc
