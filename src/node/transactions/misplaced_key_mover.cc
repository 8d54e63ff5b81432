#include "node/transactions/misplaced_key_mover.h"

#include "base/io/log.h"
#include "cluster/ring/cell_levels.h"
#include "keyspace/cells/stored_locks.h"

namespace torc {
namespace {

/// For all workers together, so that clients keep most of the disk threads.
constexpr unsigned kShardsClearedAtOnce = 4;
constexpr size_t kKeysPerMove = 32;
constexpr uint64_t kBytesPerMove = 1 << 20;  // a larger key moves alone
/// The pause grows by this with each pass that moves nothing, so the last one comes after four minutes.
constexpr int64_t kWalkPauseMs = 50, kMaxFruitlessPasses = 100;

}  // namespace

/// Returns nothing if the copy can't be read now.
std::optional<MisplacedKeyMover::Findings> MisplacedKeyMover::look_at(CellStore& cells, ShardId shard,
                                                                      const ColocationRules& rules) {
    Findings found;
    const auto add_locks = [&](const LockTable& table) {
        for (const AttemptLock& lock : table.locks()) found.locks.push_back(lock.attempt);
    };
    {
        const std::lock_guard guard(cells.store().shard_lock(shard));
        for (const bool is_linearizable : {false, true})
            if (!StoredLocks(cells, shard, is_linearizable).read(add_locks)) return std::nullopt;
        if (cells.store().shard_size(0, shard) == 0) return found;
    }
    auto keys = find_misplaced_cells(cells.store(), shard, rules);
    if (!keys) return std::nullopt;
    found.keys = std::move(*keys);
    std::erase_if(found.keys, [](const MisplacedCell& cell) { return cell.is_tombstone; });
    return found;
}

ShardSet MisplacedKeyMover::pending() const {
    const Topology& topology = parts_.peers.plans.topology();
    const bool may_work = topology.ring->epoch() == epoch_ && topology.handover == HandoverStage::none &&
                          !parts_.peers.local.is_loading();
    return may_work ? parts_.peers.cluster.transactions->key_moves.pending(epoch_) : ShardSet();
}

void MisplacedKeyMover::start_more() {
    const RingState& ring = parts_.peers.plans.ring().state();
    if (running_.none() && std::exchange(epoch_, ring.epoch) != ring.epoch) jobs_.clear();
    if (!ring.colocation.moves_keys()) return;
    const WorkerCore& worker = parts_.worker;
    const ShardSet waiting = pending() & ~running_;
    for (unsigned shard = worker.index; shard < kShards; shard += worker.count) {
        if (!waiting[shard]) continue;
        if (running_.count() * worker.count >= kShardsClearedAtOnce) return;
        if (jobs_[static_cast<ShardId>(shard)].next_walk_ms <= parts_.peers.clock.now_ms())
            walk(static_cast<ShardId>(shard));
    }
}

void MisplacedKeyMover::walk(ShardId shard) {
    running_.set(shard);
    WorkerHost& host = parts_.worker.host;
    host.run_blocking([this, shard, &host, &node = parts_.worker.node, lifetime = std::weak_ptr(lifetime_),
                       rules = parts_.peers.plans.ring().state().colocation.rules] {
        CellStore cells(*node.store, *node.cluster);
        host.post([this, shard, lifetime, found = look_at(cells, shard, rules)]() mutable {
            if (!lifetime.expired()) on_walked(shard, std::move(found));
        });
    });
}

void MisplacedKeyMover::on_walked(ShardId shard, std::optional<Findings> found) {
    if (!found) return end_pass(shard);
    Job& job = jobs_.at(shard);
    if (!job.early_locks) job.early_locks = found->locks;
    std::erase_if(*job.early_locks,
                  [&](const AttemptId& id) { return std::ranges::count(found->locks, id) == 0; });
    if (job.early_locks->empty() && found->keys.empty())
        parts_.peers.cluster.transactions->key_moves.note_cleared(epoch_, shard);
    job.keys = std::move(found->keys);
    move_next_keys(shard);
}

void MisplacedKeyMover::move_next_keys(ShardId shard) {
    Job& job = jobs_.at(shard);
    if (job.keys.empty() || !pending()[shard]) return end_pass(shard);
    const RingTable& ring = parts_.peers.plans.ring();
    std::vector<std::string> names;
    for (uint64_t bytes = 0; !job.keys.empty() && names.size() < kKeysPerMove; job.keys.pop_back()) {
        MisplacedCell& key = job.keys.back();
        bytes += key.bytes;
        if (!names.empty() && (bytes > kBytesPerMove || is_linearizable_cell(ring, key.name) !=
                                                            is_linearizable_cell(ring, names.front())))
            break;
        names.push_back(std::move(key.name));
    }
    job.move = std::make_unique<KeyMove>(parts_, names, [this, shard](bool has_moved) {
        jobs_.at(shard).has_moved |= has_moved;
        move_next_keys(shard);
    });
    job.move->start();
}

void MisplacedKeyMover::end_pass(ShardId shard) {
    Job& job = jobs_.at(shard);
    job.keys = {};
    job.move = nullptr;
    job.fruitless_passes = std::exchange(job.has_moved, false) ? 0 : job.fruitless_passes + 1;
    job.next_walk_ms = parts_.peers.clock.now_ms() + job.fruitless_passes * kWalkPauseMs;
    if (job.fruitless_passes == kMaxFruitlessPasses) {
        const std::string failure =
            fmt::format("can't move the keys of slots {}-{}, which are damaged or locked",
                        shard * kSlotsPerShard, (shard + 1) * kSlotsPerShard - 1);
        log_warning("This node {}", failure);
        parts_.peers.cluster.transactions->key_moves.note_failure(epoch_, failure);
    }
    running_.reset(shard);
    start_more();
}

}  // namespace torc
