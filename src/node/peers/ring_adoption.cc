#include "node/peers/ring_adoption.h"

#include <algorithm>
#include <functional>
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

}  // namespace

void adopt_ring(WorkerCore& worker, const RingTable& before, const RingTable& after) {
    const NodeId self = worker.node.cluster->self;
    const ShardSet lost = before.owned(self) & ~after.owned(self);
    const auto is_lost = [&](const std::string& key) { return lost[shard_of(key_slot(key))]; };
    reroute_waits_if(worker, [&](const KeyWait& wait) { return std::ranges::any_of(wait.keys, is_lost); });
}

}  // namespace torc
