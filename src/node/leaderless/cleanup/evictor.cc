#include "node/leaderless/cleanup/evictor.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "base/config/config.h"
#include "base/config/consistency.h"
#include "base/hashing/hash.h"
#include "base/memory/allocation.h"
#include "cluster/ring/cell_levels.h"
#include "cluster/wire/slots.h"
#include "keyspace/cells/cell_keyspace.h"
#include "keyspace/cells/cell_store.h"
#include "keyspace/cells/internal_commands.h"
#include "keyspace/indexing/indexer.h"
#include "node/leaderless/quorum/write_op.h"
#include "node/local/core/node_core.h"
#include "node/local/core/worker_core.h"
#include "node/peers/own_copy.h"
#include "repl/paged/paged_cell.h"

namespace torc {
namespace {

constexpr Consistency kLevel = Consistency::quorum;
constexpr int64_t kPurgeMs = 20'000;  // an early purge takes less

}  // namespace

Evictor::Evictor(WorkerCore& worker, ShardPlans& plans, OwnCopy& own_copy)
    : worker_(worker), plans_(plans), own_copy_(own_copy), under_way_(worker.node.cluster->evictions) {}

bool Evictor::may_take_of(ShardId shard) {
    const ShardCells& cells = worker_.node.cluster->cells[shard];
    const auto& there = spares_what_stays() ? cells.with_expiry : cells.keys;
    return there.load(std::memory_order_relaxed) > 0 && (evicts_leaderless(shard) || evicts_linearizable(shard));
}

/// It's for this node to decide by everybody's count and not only by that of its datacenter, and there's a
/// quorum to tell.
bool Evictor::evicts_leaderless(ShardId shard) {
    const ClusterCore& cluster = *worker_.node.cluster;
    const auto sloppy = static_cast<SloppyQuorum>(worker_.node.config.live.sloppy_quorum.load());
    unsigned have = 0, need = 0;
    // Just after taking the shard, a node with a log moves keys to disk. One without has to delete them, or
    // refuse writes. A write of the previous coordinator that is still on its way survives the deletion.
    const bool is_in_charge = (plans_.is_preferred_coordinator(shard) && own_copy_.is_trusted(shard)) ||
                              (!worker_.node.store->log_enabled() && plans_.has_taken(shard) &&
                               plans_.plan(shard).self == plans_.plan(shard).first);
    return !has_only_linearizable_cells(plans_.ring()) && is_in_charge &&
           answers_for(plans_.topology(), cluster.self, shard) &&
           WriteOp::possible(plans_.plan(shard), WriteOp::Terms{kLevel, sloppy}.for_write(true), have,
                             need) &&
           !worker_.node.log_is_failing();
}

bool Evictor::evicts_linearizable(ShardId shard) const {
    return serves_group_of(plans_.ring(), *worker_.node.cluster, shard) && !worker_.node.log_is_failing();
}

bool Evictor::evicts_key(ShardId shard, std::string_view name) {
    if (is_switching_cell(plans_.ring(), name)) return false;
    return is_linearizable_cell(plans_.ring(), name) ? evicts_linearizable(shard) : evicts_leaderless(shard);
}

bool Evictor::evicts_all_keys(ShardId shard) {
    const RingTable& ring = plans_.ring();
    return !ring.state().level_switch && (has_only_linearizable_cells(ring) || evicts_leaderless(shard)) &&
           (!has_linearizable_cells(ring) || evicts_linearizable(shard));
}

bool Evictor::spares_what_stays() const {
    return is_volatile(static_cast<MaxmemoryPolicy>(worker_.node.config.live.maxmemory_policy.load()));
}

EvictionChoice::Verdict Evictor::judge(SlotId slot, const Record& record) {
    if (record.type() == kPageType) {
        // Where keys go, their pages go with them.
        const bool stays = !spares_what_stays() && may_take_of(shard_of(slot)) && evicts_all_keys(shard_of(slot));
        return {stays ? Fate::stays : Fate::unloads, kNoExpiry};
    }
    const auto view = CellView::parse(record.value());
    if (!view) return {};
    if (!view->exists()) {
        // The reaper has unloaded the new tombstones that it won't purge within seconds.
        const bool awaits_purge = worker_.now_ms - stamp_ms(view->newest()) < kPurgeMs;
        return {Fate::unloads, kNoExpiry, awaits_purge ? Order::last : Order::first};
    }
    const int64_t expire_at_ms = view->key_expire_at_ms();
    const bool spared = spares_what_stays() && expire_at_ms == kNoExpiry;
    if (spared || !evicts_key(shard_of(slot), record.key())) return {Fate::unloads, expire_at_ms};
    const uint64_t hash = hash64(record.key(), worker_.node.store->hash_seed());
    return {under_way_.may_begin(hash) ? Fate::goes : Fate::busy, expire_at_ms};
}

void Evictor::take(SlotId, const Record& record) {
    const KeyRef key = make_key_ref(record.key(), worker_.node.store->hash_seed());
    under_way_.begin(key.hash, std::max(allocation_size(record.allocated_size()), cell_weight(record.value())));
    taken_.push_back({std::string(record.key()), eviction_mark(record), key.hash});
    worker_.host.post([] {});
}

/// The first deletion waits until several are due, so that they share their frames and acknowledgements.
uint64_t Evictor::promised_bytes() const {
    constexpr uint64_t kMaxBatchBytes = 16 << 10, kBatchShare = 4096;
    const uint64_t batch_bytes = std::min(kMaxBatchBytes, worker_.node.store->maxmemory() / kBatchShare);
    return under_way_.promised_bytes() + allowance_bytes_ + (taken_.empty() ? batch_bytes : 0);
}

/// The replica that is full first does all the evicting. It deletes only among its own shards, which
/// therefore shrink, and it moves keys to disk that the others' deletions must read back. So a node whose own
/// shards are small waits for up to a sixteenth of maxmemory longer, and the others get full first. A large
/// value fills all replicas at once, so the wait covers two average values. Without a log it grows further as the
/// shards shrink, since a node that has run out of own keys refuses writes. It never exceeds a quarter of maxmemory.
uint64_t Evictor::measure_allowance() {
    constexpr double kMinDeficit = 0.1, kFullDeficit = 0.3;  // of its own shards' mean size against that of all
    const Store& store = *worker_.node.store;
    if (!worker_.node.evicts() || worker_.node.loading.load() || store.maxmemory() == 0 ||
        store.used_bytes() < store.maxmemory() / 2)
        return 0;
    double keys = 0, shards = 0, own_keys = 0, own_shards = 0, all_keys = 0, bytes = 0;
    for (ShardId shard = 0; shard < kShards; ++shard) {
        if (!plans_.plan(shard).self_owns()) continue;
        const ShardCells& cells = worker_.node.cluster->cells[shard];
        const auto here = static_cast<double>((spares_what_stays() ? cells.with_expiry : cells.keys).load());
        keys += here;
        all_keys += static_cast<double>(cells.keys.load());
        bytes += static_cast<double>(cells.bytes.load() - cells.tombstone_bytes.load());
        ++shards;
        if (!evicts_leaderless(shard) && !evicts_linearizable(shard)) continue;
        own_keys += here;
        ++own_shards;
    }
    const auto limit = static_cast<double>(store.maxmemory());
    // A few small keys are uneven by chance, and aren't what fills the memory.
    if (own_shards == 0 || keys <= 0 || all_keys <= 0 || (keys < shards && bytes < limit / 4)) return 0;
    const double deficit = 1 - (own_keys / own_shards) / (keys / shards);
    const double max_share = store.log_enabled() ? 1 : 4;
    const double share = std::clamp((deficit - kMinDeficit) / (kFullDeficit - kMinDeficit), 0.0, max_share);
    // The build of a search index pauses at an eighth above the limit, until keys are evicted for it.
    const bool is_building = std::ranges::any_of(worker_.node.indexer->current()->indexes(), &KeptIndex::is_being_built);
    return static_cast<uint64_t>(
        std::min(share * std::max(2 * bytes / all_keys, limit / 16), limit / (is_building ? 16 : 4)));
}

/// Among large values, each one that comes or goes changes the shares.
bool Evictor::has_outdated_allowance() const {
    constexpr uint64_t kNotableShare = 128;  // of maxmemory
    const Store& store = *worker_.node.store;
    const uint64_t used = store.used_bytes();
    return store.maxmemory() != 0 &&
           std::max(used, measured_bytes_) - std::min(used, measured_bytes_) > store.maxmemory() / kNotableShare;
}

void Evictor::run() {
    constexpr int64_t kMeasureEveryMs = 100;
    if (std::abs(worker_.now_ms - measured_ms_) >= kMeasureEveryMs || has_outdated_allowance()) {
        measured_ms_ = worker_.now_ms;
        measured_bytes_ = worker_.node.store->used_bytes();
        allowance_bytes_ = measure_allowance();
    }
    if (taken_.empty()) return;
    if (executor_ == nullptr) executor_ = std::make_unique<BusExecutor>(worker_);
    BusExecutor::Settings settings;
    settings.write_level = static_cast<uint8_t>(kLevel);
    // Each may find that more has to go: that's for the next turn.
    for (const Taken& each : std::exchange(taken_, {})) {
        settings.writes = std::make_shared<WriteAcks>();
        executor_->run(&kEvictCommand, {"evict", each.key, each.mark}, settings,
                       [this, hash = each.hash](std::string_view) { under_way_.end(hash); });
    }
}

}  // namespace torc
