#include "node/peers/ring_adoption.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "cluster/wire/slots.h"
#include "keyspace/cluster_state/cluster_core.h"
#include "node/local/clients/client_core.h"
#include "node/local/clients/key_waits.h"
#include "node/local/core/worker_core.h"
#include "node/peers/swapped_watches.h"

namespace torc {
namespace {

/// Commands on linearizable keys need no call, because each new ring ends their leader's term.
void reroute_waits_in(WorkerCore& worker, const ShardSet& lost) {
    const auto is_lost = [&](const std::string& key) {
        return lost[worker.run.shard_of_key(key)] || worker.run.colocation.is_moving(key);
    };
    std::vector<KeyWait*> waits;
    for (const ClientCore* const client : worker.clients)
        if (client->key_wait != nullptr && !client->cluster.entry.is_set() &&
            std::ranges::any_of(client->key_wait->keys, is_lost))
            waits.push_back(client->key_wait.get());
    std::ranges::sort(waits, {}, &KeyWait::ticket);
    for (KeyWait* const wait : waits) worker.node.key_waits.call(*wait);
}

void fail_watches_of_moving_keys(WorkerCore& worker) {
    const auto is_moving = [&](const WatchState::Key& key) {
        return worker.run.colocation.is_moving(key.name);
    };
    for (const ClientCore* const client : worker.clients)
        if (WatchState* const watch = client->state->watch.get();
            watch != nullptr && std::ranges::any_of(watch->keys, is_moving))
            watch->dirty = true;
}

/// Their reservations make the waiters run in order, and before the commands that the swap has paused. So
/// the first thread with the new ring must call the waiters of all threads.
void call_waiters_of_database(NodeCore& node, const RingTable& ring, DbId db) {
    constexpr int64_t kSwapReservationNs = 500'000'000;
    const int64_t until_ns = node.environment.clock.monotonic_ns() + kSwapReservationNs;
    const auto is_leaderless = [&](const std::string& key) {
        return ring.level_of(key) == KeyLevel::leaderless;
    };
    for (const std::shared_ptr<KeyWait>& wait : node.key_waits.waits_in(db))
        if (std::ranges::any_of(wait->keys, is_leaderless)) node.key_waits.call(*wait, until_ns);
}

void renumber_databases(WorkerCore& worker, const RingTable& ring) {
    const DatabaseNumbers& after = ring.state().databases;
    const DatabaseNumbers before = std::exchange(worker.run.databases, after);
    const auto is_swapped = [&](DbId db) { return before.stored(db) != after.stored(db); };
    for (ClientCore* const client : worker.clients)
        client->cluster.attempt = {};  // it has asked the replicas about other cells
    move_or_fail_watches(worker);
    for (size_t db = 0; db < DatabaseNumbers::kCount; ++db)
        if (is_swapped(static_cast<DbId>(db)))
            call_waiters_of_database(worker.node, ring, static_cast<DbId>(db));
    if (worker.index == 0) worker.node.tracking.invalidate_all();
}

}  // namespace

void adopt_ring(WorkerCore& worker, const RingTable& before, const RingTable& after) {
    worker.run.colocation = after.state().colocation;
    if (worker.run.colocation.is_changing()) fail_watches_of_moving_keys(worker);
    if (worker.run.databases != after.state().databases) renumber_databases(worker, after);
    if (const auto& swap = after.state().next_swap) prepare_watches_for_swap(worker, *swap);
    const NodeId self = worker.node.cluster->self;
    // A command that waits for several keys may have to become a transaction.
    const bool is_being_sharded = after.traits().has_transactions && !before.traits().has_transactions;
    reroute_waits_in(worker, is_being_sharded ? ShardSet().set() : before.owned(self) & ~after.owned(self));
}

}  // namespace torc
