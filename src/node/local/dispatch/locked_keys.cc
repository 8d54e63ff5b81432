#include "node/local/dispatch/locked_keys.h"

#include "base/cluster_errors.h"
#include "cluster/ring/cell_levels.h"
#include "keyspace/cells/internal_commands.h"
#include "keyspace/cells/step_commands.h"
#include "keyspace/cells/stored_locks.h"
#include "keyspace/cluster_state/cluster_core.h"
#include "keyspace/cluster_state/transaction_state.h"
#include "node/local/dispatch/command_keys.h"
#include "transaction/step_codec.h"

namespace torc {
namespace {

const std::string kKeyStaysLocked =
    not_applied_error(kTryAgain, "a transaction has kept a key of this command locked for too long");

bool pause_for_lock(WorkerCore& worker, ClientCore& client, ShardId shard, int64_t timeout_ms) {
    TransactionState& state = *worker.node.cluster->transactions;
    const auto& times = client.cluster.command.pauses;
    if (times == nullptr || !(*times)[static_cast<size_t>(PauseReason::key_lock)])
        ++state.counters.lock_waits;
    const auto is_over = [&state, shard, seen = state.shards.changes(shard)] {
        return state.shards.changes(shard) != seen;
    };
    if (!worker.paused.pause(client, PauseReason::key_lock, is_over, timeout_ms)) return false;
    state.shards.wake_at_change(shard, [handle = client.handle] { handle->wake(); });
    return true;
}

Obstacle wait_for_lock(WorkerCore& worker, ClientCore& client, const Prepared& command, ShardId shard) {
    if (pause_for_lock(worker, client, shard, kMaxLockWaitMs)) return Obstacle::paused;
    return refuse_attempt(worker, client, command, kKeyStaysLocked);
}

Obstacle check_step(WorkerCore& worker, ClientCore& client, const Prepared& command, Args args) {
    const ShardId shard = worker.run.known.front().shard();
    const std::string_view bytes = args[kStepBytesAt];
    if (worker.node.cluster->transactions->shards.tables(shard) == 0 || !may_meet_locks(bytes))
        return Obstacle::none;
    const std::optional<ShardStep> step = decode_step(bytes, args.subspan(kStepKeysAt));
    if (!step) return Obstacle::none;  // the command reports the error
    const LockVerdict verdict = StoredLocks(*worker.run.cells, shard, step->is_linearizable).judge(*step);
    if (verdict == LockVerdict::free) return Obstacle::none;
    // The executor must hear of the conflict before its request times out.
    const int64_t timeout_ms = worker.live.cluster_request_timeout_ms.load() * 3 / 4;
    if (verdict == LockVerdict::wait && pause_for_lock(worker, client, shard, timeout_ms))
        return Obstacle::paused;
    return refuse_attempt(worker, client, command, kStepConflict);
}

Obstacle check_flush(WorkerCore& worker, ClientCore& client, const Prepared& command, Args args) {
    const std::optional<ShardId> flushed = flushed_shard(args[1]);
    if (!flushed) return Obstacle::none;
    const ShardId shard = *flushed;
    // The flush keeps this lock, so no key is locked in between.
    if (!worker.locks.try_take_one(shard)) return Obstacle::lock;
    const bool is_locked = StoredLocks(*worker.run.cells, shard, client.cluster.entry.is_set()).is_locked({});
    return is_locked ? wait_for_lock(worker, client, command, shard) : Obstacle::none;
}

/// True if the key may have only a part of a large value.
bool is_being_built(const RunningCommand& run, const KeyRef& key) {
    return StoredLocks(*run.cells, key.shard(), is_linearizable_cell(*run.topology->ring, key.bytes))
        .has_parts();
}

}  // namespace

Obstacle check_key_locks(WorkerCore& worker, ClientCore& client, const Prepared& command) {
    const CommandSpec& spec = *command.spec;
    const Args args = words_of(worker, command);
    if ((spec.flags & kTransactionStep) != 0) return check_step(worker, client, command, args);
    if (&spec == &kFlushShardCommand) return check_flush(worker, client, command, args);
    // Other replicas' writes are merged regardless. An eviction spares a locked key by itself.
    if (!is_replicated(spec) || &spec == &kEvictCommand) return Obstacle::none;
    const bool accepts_stale = (spec.flags & kReadonly) != 0 &&
                               client.state->readonly.load(std::memory_order_relaxed) &&
                               !client.cluster.entry.is_set();

    const LockedShards& shards = worker.node.cluster->transactions->shards;
    for (const KeyRef& key : worker.run.known) {
        if (shards.tables(key.shard()) == 0) continue;
        if (accepts_stale && !is_being_built(worker.run, key)) continue;
        const bool has_patterns =
            holds_for_any(client, spec, [](const CommandSpec& row) { return row.key_pattern != nullptr; });
        if (is_locked_cell(worker.run, key.bytes, has_patterns))
            return wait_for_lock(worker, client, command, key.shard());
    }
    return Obstacle::none;
}

}  // namespace torc
