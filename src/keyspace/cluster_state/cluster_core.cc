#include "keyspace/cluster_state/cluster_core.h"

#include <algorithm>

#include "base/check.h"
#include "base/random/rng.h"
#include "consensus/group_table.h"
#include "keyspace/cluster_state/reaping_rounds.h"
#include "keyspace/cluster_state/transaction_state.h"
#include "keyspace/page_snapshots.h"

namespace torc {

const Peer* Topology::peer(NodeId id) const {
    const auto at = std::ranges::lower_bound(peers, id, {}, &Peer::id);
    return at != peers.end() && at->id == id ? &*at : nullptr;
}

bool Topology::everybody_is_up(NodeId self) const {
    const RingState& state = ring->state();
    return !state.move && std::ranges::all_of(state.members, [&](const RingMember& member) {
        if (member.id == self) return true;
        const Peer* there = peer(member.id);
        // Shards that it doesn't own are never settled.
        return there != nullptr && there->liveness == Liveness::alive &&
               (there->unsettled & ring->owned(member.id)).none();
    });
}

ShardSet Topology::lacking_handoff(Copies copies) const {
    ShardSet shards;
    for (const FormerReplica& former : former_replicas)
        if (former.was_absent && former.copies == copies) shards |= former.shards;
    return shards;
}

ClusterCore::ClusterCore(NodeId self_id, ActorId actor_id, std::string own_datacenter)
    : self(self_id),
      actor(actor_id),
      datacenter(std::move(own_datacenter)),
      snapshots(std::make_unique<PageSnapshots>()),
      rounds(std::make_unique<ReapingRounds>(self_id, actor_id)),
      groups(std::make_unique<GroupTable>(self_id, actor_id)),
      transactions(std::make_unique<TransactionState>(lock_tables, Rng(actor_id).next())) {
    auto none = std::make_shared<Topology>();
    none->ring = std::make_shared<const RingTable>(RingState{});
    topology_ = std::move(none);
}

ClusterCore::~ClusterCore() = default;

bool ClusterCore::is_empty() const {
    return std::ranges::all_of(cells, [](const ShardCells& shard) { return shard.bytes.load() == 0; });
}

int64_t ClusterCore::tombstone_bytes() const {
    int64_t bytes = 0;
    for (const ShardCells& shard : cells) bytes += shard.tombstone_bytes.load(std::memory_order_relaxed);
    return bytes;
}

std::shared_ptr<const Topology> ClusterCore::topology() const {
    std::lock_guard guard(mutex_);
    return topology_;
}

void ClusterCore::publish(std::shared_ptr<Topology> topology) {
    rounds->see(topology->ring->state(), is_empty());
    std::lock_guard guard(mutex_);
    topology->version = topology_->version + 1;
    const uint64_t version = topology->version;
    if (topology->ring->state().cluster_id != topology_->ring->state().cluster_id) epoch_heard_.store(0);
    // A node that starts during a move doesn't know when that began.
    const RingState& earlier = topology_->ring->state();
    topology->before_move = earlier.move || earlier.members.empty() ? topology_->before_move : stamps.last();
    topology_ = std::move(topology);
    version_.store(version, std::memory_order_release);
}

std::shared_ptr<const KeyPolicies> ClusterCore::key_policies() const {
    std::lock_guard lock(mutex_);
    return policies_;
}

void ClusterCore::set_key_policies(std::shared_ptr<const KeyPolicies> policies) {
    std::lock_guard lock(mutex_);
    policies_ = std::move(policies);
    policies_version_.fetch_add(1, std::memory_order_release);
}

void ClusterCore::worker_sees(const void* worker, uint64_t version) {
    std::lock_guard guard(mutex_);
    seen_[worker] = version;
}

void ClusterCore::worker_gone(const void* worker) {
    std::lock_guard guard(mutex_);
    seen_.erase(worker);
}

bool ClusterCore::seen_by_all(uint64_t version) const {
    std::lock_guard guard(mutex_);
    return std::ranges::all_of(seen_, [version](const auto& seen) { return seen.second >= version; });
}

void ClusterCore::set_incarnation(uint64_t incarnation, bool has_missed_nothing) {
    bool doubted = false;
    {
        std::lock_guard guard(mutex_);
        doubted = incarnation_ != 0 && incarnation > incarnation_ && topology_->ring->state().members.size() > 1;
        incarnation_ = incarnation;
    }
    if (!doubted || has_missed_nothing) return;
    doubts_heard_.fetch_add(1, std::memory_order_acq_rel);
    unsettle_all();
}

void ClusterCore::hear_doubt(uint64_t incarnation) {
    {
        std::lock_guard guard(mutex_);
        if (incarnation < incarnation_ || incarnation <= heard_doubt_of_.load(std::memory_order_relaxed))
            return;
        heard_doubt_of_.store(incarnation, std::memory_order_release);
        if (topology_->ring->state().members.size() < 2) return;  // nobody decided anything here
    }
    doubts_heard_.fetch_add(1, std::memory_order_acq_rel);
    unsettle_all();
}

void ClusterCore::hear_epoch(uint64_t cluster_id, uint64_t epoch) {
    std::lock_guard guard(mutex_);
    if (topology_->ring->state().cluster_id == cluster_id && epoch > epoch_heard_.load())
        epoch_heard_.store(epoch, std::memory_order_release);
}

void ClusterCore::settle(ShardId shard) {
    std::lock_guard guard(mutex_);
    settled_[shard / 64].fetch_or(1ULL << (shard % 64), std::memory_order_acq_rel);
}

void ClusterCore::take(ShardId shard, int64_t now_ms, uint64_t unsettle_count) {
    std::lock_guard guard(mutex_);
    if (unsettles_.load(std::memory_order_acquire) != unsettle_count || !settled(shard)) return;
    if (!taken(shard)) since_ms_[shard].store(now_ms, std::memory_order_relaxed);
    taken_[shard / 64].fetch_or(1ULL << (shard % 64), std::memory_order_acq_rel);
    TORC_CHECK((taken_[shard / 64] & ~settled_[shard / 64]) == 0);  // Invariant 2
}

void ClusterCore::unsettle(ShardId shard) {
    std::lock_guard guard(mutex_);
    unsettles_.fetch_add(1, std::memory_order_acq_rel);
    taken_[shard / 64].fetch_and(~(1ULL << (shard % 64)), std::memory_order_acq_rel);
    settled_[shard / 64].fetch_and(~(1ULL << (shard % 64)), std::memory_order_acq_rel);
    leases.unverify(ShardSet().set(shard));
    backers.void_fetches(ShardSet().set(shard));
}

void ClusterCore::unsettle_all() {
    std::lock_guard guard(mutex_);
    unsettles_.fetch_add(1, std::memory_order_acq_rel);
    for (auto& word : taken_) word.store(0, std::memory_order_release);
    for (auto& word : settled_) word.store(0, std::memory_order_release);
    leases.unverify(~ShardSet());
    backers.void_fetches(~ShardSet());
}

void ClusterCore::give_up_shards() {
    std::lock_guard guard(mutex_);
    for (auto& word : taken_) word.store(0, std::memory_order_release);
}

std::string ClusterCore::unsettled_bits() const {
    const ShardSet unsettled = ~taken_shards();
    return unsettled.any() ? shard_set_bytes(unsettled) : std::string();
}

ClusterCore::Foreign ClusterCore::foreign(const RingTable& ring, ShardId shard) const {
    const auto read = [](const std::atomic<int64_t>& count) { return count.load(std::memory_order_relaxed); };
    const ShardCells& all = cells[shard];
    if (!ring.owned(self)[shard] && !ring.next_owned(self)[shard])
        return {read(all.keys) + read(all.tombstones), read(all.bytes)};
    Foreign foreign;
    if (placement.is_plain()) return foreign;
    const Copies rank = ring.rank(self, shard);
    for (const auto& kind : placement.kinds()) {
        if (kind->copies > rank) continue;
        foreign.cells += read(kind->amounts[shard].cells);
        foreign.bytes += read(kind->amounts[shard].bytes);
    }
    return foreign;
}

uint64_t ClusterCore::foreign_bytes(const RingTable& ring) const {
    int64_t bytes = foreign_in_own_bytes_.load(std::memory_order_relaxed);
    for_each_shard(~(ring.owned(self) | ring.next_owned(self)),
                   [&](ShardId shard) { bytes += cells[shard].bytes.load(std::memory_order_relaxed); });
    return static_cast<uint64_t>(std::max<int64_t>(bytes, 0));
}

}  // namespace torc
