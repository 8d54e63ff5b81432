#include "node/peers/ring_adoption.h"

#include <algorithm>
#include <functional>
#include <utility>
#include <vector>

#include "cluster/wire/slots.h"
#include "keyspace/cluster_state/cluster_core.h"
#include "node/local/clients/client_core.h"
#include "node/local/clients/key_waits.h"
#include "node/local/core/worker_core.h"

namespace torc {
namespace {

/// Commands on linearizable keys need no call, because each new ring ends their leader's term.
void reroute_waits_if(WorkerCore& worker, const std::function<bool(const KeyWait&)>& is_affected) {
    std::vector<KeyWait*> waits;
    for (const ClientCore* const client : worker.clients)
        if (client->key_wait != nullptr && !client->cluster.entry.is_set() && is_affected(*client->key_wait))
            waits.push_back(client->key_wait.get());
    std::ranges::sort(waits, {}, &KeyWait::ticket);
    for (KeyWait* const wait : waits) worker.node.key_waits.call(*wait);
}

void renumber_databases(WorkerCore& worker, const DatabaseNumbers& after) {
    const DatabaseNumbers before = std::exchange(worker.run.databases, after);
    const auto is_swapped = [&](DbId db) { return before.stored(db) != after.stored(db); };
    for (ClientCore* const client : worker.clients) {
        client->cluster.attempt = {};  // it has asked the replicas about other cells
        WatchState* const watch = client->state->watch.get();
        if (watch != nullptr && std::ranges::any_of(watch->keys, is_swapped, &WatchState::Key::db))
            watch->dirty = true;
    }
    reroute_waits_if(worker, [&](const KeyWait& wait) { return is_swapped(wait.db); });
    if (worker.index == 0) worker.node.tracking.invalidate_all();
}

}  // namespace

void adopt_ring(WorkerCore& worker, const RingTable& before, const RingTable& after) {
    if (worker.run.databases != after.state().databases) renumber_databases(worker, after.state().databases);
    const NodeId self = worker.node.cluster->self;
    const ShardSet lost = before.owned(self) & ~after.owned(self);
    const auto is_lost = [&](const std::string& key) { return lost[shard_of(key_slot(key))]; };
    reroute_waits_if(worker, [&](const KeyWait& wait) { return std::ranges::any_of(wait.keys, is_lost); });
}

}  // namespace torc
