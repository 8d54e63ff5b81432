#include "node/peers/shard_plans.h"

#include <algorithm>

#include "bus/bus_message.h"
#include "cluster/wire/slots.h"

namespace torc {

ShardPlans::ShardPlans(ClusterCore& cluster, const LoopClock& clock)
    : cluster_(cluster),
      clock_(clock),
      topology_(cluster.topology()),
      plans_(kShards, std::make_shared<const ShardPlan>()),
      mismatch_until_ms_(kShards),
      whole_until_ms_(kShards) {}

bool ShardPlans::refresh() {
    if (cluster_.topology_version() == topology_->version) return false;
    std::shared_ptr<const Topology> next = cluster_.topology();
    std::vector<NodeId> coordinators;
    if (next->ring->epoch() != ring().epoch() && next->ring->state().cluster_id == ring().state().cluster_id)
        for (ShardId shard = 0; shard < kShards; ++shard) coordinators.push_back(coordinator_of(plan(shard)));
    topology_ = std::move(next);
    distinct_.clear();
    note_reassigned(coordinators);
    return true;
}

void ShardPlans::note_reassigned(std::span<const NodeId> earlier_coordinators) {
    for (ShardId shard = 0; const NodeId earlier : earlier_coordinators) {
        const Peer* const peer = topology_->peer(earlier);
        const bool may_write =
            earlier == cluster_.self || (peer != nullptr && peer->liveness == Liveness::alive);
        if (may_write && earlier != coordinator_of(plan(shard)))
            reassigned_ms_[shard] = last_reassigned_ms_ = clock_.now_ms();
        ++shard;
    }
}

bool ShardPlans::is_alone() const {
    const auto& members = ring().state().members;
    return members.size() == 1 && members.front().id == cluster_.self;
}

bool ShardPlans::has_usable_peer() const {
    return std::ranges::any_of(topology_->peers, &Peer::usable);
}

Copies ShardPlans::copies_of(std::string_view changes) const {
    if (__builtin_expect(cluster_.placement.is_plain(), 1)) return kAllOwners;
    Copies copies = 0;
    while (const auto change = next_change(changes))
        copies = std::max(copies, cluster_.placement.copies(change->key));
    return copies;
}

ShardSet ShardPlans::shards_of(std::string_view changes) {
    ShardSet shards;
    while (const auto change = next_change(changes)) shards.set(shard_of(key_slot(change->key)));
    return shards;
}

bool ShardPlans::has_others(ShardId shard) {
    const ShardPlan& replicas = plan(shard);
    return replicas.owners > (replicas.self_owns() ? 1U : 0U);
}

uint64_t ShardPlans::min_stream_sequence(ShardId shard) {
    // Each datacenter has a coordinator of its own, and only one of them is first in the ring.
    if (plan(shard).self == 0 && is_preferred_coordinator(shard)) return 0;
    return (cluster_.self % 0xffff + 1) << 32;
}

void ShardPlans::note_mismatch(ShardId shard) {
    constexpr int64_t kMismatchMs = 1000;
    ClusterCounters::add(cluster_.counters.digest_mismatches);
    mismatch_until_ms_[shard] = clock_.now_ms() + kMismatchMs;
}

void ShardPlans::note_unusable_patch(ShardId shard) {
    constexpr int64_t kWholeMs = 1000;
    last_whole_until_ms_ = whole_until_ms_[shard] = clock_.now_ms() + kWholeMs;
}

void ShardPlans::compute(SharedPlan& plan, ShardId shard, Copies copies) {
    auto computed = std::make_shared<ShardPlan>();
    make_shard_plan(*computed, *topology_, cluster_, shard, copies);
    const auto equal =
        std::ranges::find_if(distinct_, [&](const SharedPlan& one) { return *one == *computed; });
    if (equal != distinct_.end()) {
        plan = *equal;
        return;
    }
    plan = std::move(computed);
    if (distinct_.size() < kMaxSharedPlans) distinct_.push_back(plan);
}

const ShardPlans::SharedPlan& ShardPlans::reduced_plan(ShardId shard, Copies copies) {
    SharedPlan& plan = reduced_plans_[{shard, copies}];
    if (plan == nullptr) compute(plan, shard, copies);
    return current(plan, shard, copies);
}

}  // namespace torc
