#include "node/peers/own_copy.h"

#include <algorithm>

#include "base/mutant.h"

namespace torc {

void OwnCopy::read_clock() {
    const LeaseClock::Reading reading = clock_.read();
    const bool is_first = now_ms_ == 0;
    if (is_first || !mutant("backing-never-ends")) now_ms_ = reading.now_ms;
    if (reading.was_paused && !is_first) paused_at_ms_ = reading.now_ms;
}

Need OwnCopy::need_of(ShardId shard, Use use, Consistency level, Copies copies) {
    if (use == Use::read) {
        if (level == Consistency::one) return Need::nothing;
        return plans_.plan(shard, copies).self_owns() && cluster_.settled(shard) ? Need::digests
                                                                                 : Need::quorum_read;
    }
    const ShardPlan& plan = plans_.plan(shard);
    if (use == Use::whole_shard) return need_of_whole_shard(plan, shard, level);
    const bool is_blind = use == Use::blind_write;
    if (uses_backing() && level != Consistency::one)
        return need_of_write(plan, shard, is_blind, level, copies);
    // Even a fallback coordinator that is in sync lacks the writes that only a third replica acknowledged.
    if (plans_.is_preferred_coordinator(plan, shard)) return Need::nothing;
    return is_blind || level == Consistency::one ? Need::live_read : Need::quorum_read;
}

Need OwnCopy::need_of_write(const ShardPlan& plan, ShardId shard, bool is_blind, Consistency level,
                            Copies copies) {
    // A fetch leaves out the keys that one of the two replicas doesn't keep.
    if (is_trusted(plan, shard) && (copies == kAllOwners || plans_.is_preferred_coordinator(plan, shard)))
        return Need::nothing;
    if (plan.best >= 0 && plan.best != plan.self) return Need::wait;
    if (!has_live_majority(shard)) return need_without_majority(plan, shard, is_blind, level, copies);
    if (!is_backed(shard)) return Need::wait;
    return is_blind ? Need::live_read : Need::quorum_read;
}

Need OwnCopy::need_without_majority(const ShardPlan& plan, ShardId shard, bool is_blind, Consistency level,
                                    Copies copies) {
    if (plan.self_owns() && cluster_.promises.backed(shard) != cluster_.self) return Need::wait;
    const ShardPlan& replicas = plans_.plan(shard, copies);
    if (is_blind && is_met_by_live(replicas, level, live_fallbacks(replicas))) return Need::live_read;
    return other_datacenters_suffice(replicas, level) ? Need::quorum_read : Need::wait;
}

Need OwnCopy::need_of_whole_shard(const ShardPlan& plan, ShardId shard, Consistency level) {
    if (is_current(shard)) return Need::nothing;
    const bool may_be_backed =
        plan.best == plan.self && (has_live_majority(shard) || !other_datacenters_suffice(plan, level));
    return may_be_backed ? Need::wait : Need::comparison;
}

/// For a shard without a live majority in this datacenter.
bool OwnCopy::other_datacenters_suffice(const ShardPlan& plan, Consistency level) const {
    return plans_.ring().state().has_several_datacenters() && is_met_by_live(plan, level, 0);
}

size_t OwnCopy::live_fallbacks(const ShardPlan& plan) const {
    return static_cast<size_t>(std::ranges::count_if(plan.fallbacks, [this](NodeId id) {
        return id == cluster_.self || plans_.topology().peer(id)->liveness == Liveness::alive;
    }));
}

bool OwnCopy::is_met_by_live(const ShardPlan& plan, Consistency level, size_t fallbacks) {
    Quorum quorum(plan, level, true);
    for (size_t place = 0; place < plan.replicas.size(); ++place) {
        if (!plan.replicas[place].alive && fallbacks == 0) continue;
        if (!plan.replicas[place].alive) --fallbacks;
        quorum.count(place);
    }
    return quorum.met();
}

}  // namespace torc
