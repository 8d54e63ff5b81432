#include "node/local/dispatch/reserved_keys.h"

#include <algorithm>

#include "cluster/wire/cell_name.h"
#include "keyspace/cells/internal_commands.h"
#include "keyspace/cells/step_commands.h"
#include "keyspace/cluster_state/cluster_core.h"
#include "node/local/dispatch/command_keys.h"
#include "transaction/step_codec.h"

namespace torc {
namespace {

/// A later lock of an attempt can't wait, since the blocked client may need the attempt's other keys.
bool is_first_lock_of_pop(const CommandSpec& spec, Args args) {
    if ((spec.flags & kTransactionStep) == 0 || !may_meet_locks(args[kStepBytesAt])) return false;
    const std::optional<ShardStep> step = decode_step(args[kStepBytesAt], args.subspan(kStepKeysAt));
    return step && step->yields_to_waiters && step->is_first_lock;
}

bool finds_its_own_keys(const CommandSpec& spec) {
    return walks_keys(spec) || runs_script(spec) || &spec == &kFlushShardCommand;
}

int64_t reservation_timeout_ms(const WorkerCore& worker, const ClientCore& client, int64_t most_ms) {
    const int64_t deadline_ms = client.cluster.request.deadline_ms;
    if (deadline_ms == 0) return most_ms;
    const int64_t margin_ms = worker.node.config.live.cluster_request_timeout_ms.load() / 2;
    return std::min(most_ms, deadline_ms - worker.deadline_time_ms - margin_ms);
}

/// `holder` and `budget` may be null.
bool pause_behind(WorkerCore& worker, ClientCore& client, const std::shared_ptr<KeyWait>& holder,
                  WaitBudget* budget, int64_t most_ms) {
    if (holder == nullptr) return false;
    const Clock& clock = worker.node.environment.clock;
    const int64_t since_ns = clock.monotonic_ns();
    if (budget != nullptr && budget->is_spent(since_ns)) return false;
    const auto is_over = [holder, budget, &clock, since_ns] {
        const int64_t now_ns = clock.monotonic_ns();
        if (holder->reserves_at(now_ns)) return false;
        if (budget != nullptr) budget->spend(now_ns - since_ns, now_ns);
        return true;
    };
    if (!worker.paused.pause(client, PauseReason::waiter, is_over,
                             reservation_timeout_ms(worker, client, most_ms)))
        return false;
    worker.node.key_waits.wake_at_release(*holder, client.handle);
    return true;
}

bool pause_for_named_keys(WorkerCore& worker, ClientCore& client, const CommandSpec& spec, Args args) {
    constexpr int64_t kMostMs = 1000;
    KeyWaits& waits = worker.node.key_waits;
    const Clock& clock = worker.node.environment.clock;
    const KeyWait* const own = client.called_wait.get();
    if ((spec.flags & kInternal) != 0 && !is_first_lock_of_pop(spec, args)) return false;
    if (own != nullptr && (spec.flags & kWrite) == 0) return false;
    return std::ranges::any_of(worker.run.known, [&](const KeyRef& name) {
        if (!waits.has_reservations(name.shard())) return false;
        const DatabaseKey key = worker.run.databases.key_of(name.bytes);
        const bool takes = holds_for_any(client, spec, may_take_elements);
        return pause_behind(worker, client, waits.holder_of(key.db, key.key, own, clock.monotonic_ns()),
                            takes ? nullptr : &waits.budget_of(name.shard()), kMostMs);
    });
}

bool pause_for_unnamed_keys(WorkerCore& worker, ClientCore& client, const CommandSpec& spec) {
    constexpr int64_t kMostMs = 200;  // it waits for all reservations, and a busy node always has some
    const std::vector<KeyRef>& named = worker.run.known;
    // A walk that has begun to read from disk goes on.
    if ((named.empty() && !client.fetch.idle()) || !holds_for_any(client, spec, finds_its_own_keys))
        return false;
    KeyWaits& waits = worker.node.key_waits;
    const bool stays_in_shard = !named.empty() && !worker.run.topology->ring->traits().has_one_coordinator;
    if (stays_in_shard && !waits.has_reservations(named.front().shard())) return false;
    return pause_behind(worker, client, waits.any_holder(worker.node.environment.clock.monotonic_ns()),
                        &waits.budget_of_walks(), kMostMs);
}

}  // namespace

bool may_take_elements(const CommandSpec& spec) {
    const auto deletes = [](const KeySpec& keys) { return (keys.flags & kKeyDelete) != 0; };
    return (spec.flags & kWrite) != 0 &&
           (may_wait_for_elements(spec) || std::ranges::any_of(spec.keys, deletes));
}

bool pause_for_reserved_keys(WorkerCore& worker, ClientCore& client, const CommandSpec& spec, Args args) {
    return pause_for_named_keys(worker, client, spec, args) || pause_for_unnamed_keys(worker, client, spec);
}

}  // namespace torc
