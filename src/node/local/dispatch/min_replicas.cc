#include "node/local/dispatch/min_replicas.h"

#include <algorithm>
#include <vector>

#include "commands/acl/user_table.h"
#include "commands/command_table.h"
#include "keyspace/cluster_state/cluster_core.h"
#include "keyspace/cluster_state/replica_disks.h"
#include "node/local/core/node_core.h"
#include "node/local/core/worker_core.h"

namespace torc {
namespace {
namespace min_replicas_cc {

/// Data that comes from Redis was accepted there, and no replica can connect before it is loaded.
bool applies(const NodeCore& node) {
    const LiveSettings& live = node.config.live;
    return live.min_replicas_to_write.load(std::memory_order_relaxed) != 0 &&
           live.min_replicas_max_lag_seconds.load() != 0 && !node.loading.load() && !node.importing.load();
}

bool shard_lacks_replicas(const WorkerCore& worker, ShardId shard) {
    const Topology& topology = worker.coordinator->topology();
    const ClusterCore& cluster = *worker.node.cluster;
    const auto owners = topology.ring->owners(shard);
    const auto good = std::ranges::count_if(owners, [&](NodeId owner) {
        const Peer* const peer = topology.peer(owner);
        return (owner == cluster.self || (peer != nullptr && peer->usable())) &&
               !ReplicaDisks(topology, cluster).may_lose_what_it_has(owner);
    });
    // Without a ring the command gets a more telling error.
    return !owners.empty() && good - 1 < worker.node.config.live.min_replicas_to_write.load();
}

bool any_shard_lacks_replicas(const WorkerCore& worker) {
    for (ShardId shard = 0; shard < kShards; ++shard)
        if (shard_lacks_replicas(worker, shard)) return true;
    return false;
}

bool keys_lack_replicas(const WorkerCore& worker, const CommandSpec& spec, Args args) {
    std::vector<KeyPosition> keys;
    if (!find_keys(spec, args, keys)) return false;  // the command reports its syntax error
    if (keys.empty()) return any_shard_lacks_replicas(worker);
    const RingTable& ring = *worker.coordinator->topology().ring;
    return std::ranges::any_of(keys, [&](const KeyPosition& key) {
        return shard_lacks_replicas(worker, shard_of(ring.slot_of(args[static_cast<size_t>(key.index)])));
    });
}

}  // namespace min_replicas_cc
}  // namespace

bool command_lacks_replicas(const GateInput& in) {
    using namespace min_replicas_cc;
    if (!applies(in.node)) return false;
    if (in.worker.coordinator == nullptr) return in.node.followers.lacks_replicas();
    // The client's node has checked a forwarded command, and what nodes write on their own is never refused.
    if (in.client.user == kPeerUser || (in.spec.flags & kInternal) != 0) return false;
    if (!runs_queue(in.spec)) return keys_lack_replicas(in.worker, in.spec, in.args);
    return std::ranges::any_of(in.client.queue, [&](const QueuedCommand& queued) {
        const std::vector<std::string_view> words(queued.words.begin(), queued.words.end());
        return (queued.spec->flags & kWrite) != 0 && keys_lack_replicas(in.worker, *queued.spec, words);
    });
}

bool script_lacks_replicas(const WorkerCore& worker) {
    using namespace min_replicas_cc;
    if (!applies(worker.node)) return false;
    if (worker.coordinator == nullptr) return worker.node.followers.lacks_replicas();
    if (worker.run.known.empty()) return any_shard_lacks_replicas(worker);
    return std::ranges::any_of(worker.run.known,
                               [&](const KeyRef& key) { return shard_lacks_replicas(worker, key.shard()); });
}

}  // namespace torc
