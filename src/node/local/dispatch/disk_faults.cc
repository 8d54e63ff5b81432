#include "node/local/dispatch/disk_faults.h"

#include "keyspace/cluster_state/replica_disks.h"

namespace torc {

bool is_disk_error(std::string_view reply) {
    return reply.starts_with('-') &&
           (reply.starts_with("-MISCONF") || reply.substr(1).starts_with(kKeyReadFailed));
}

bool waits_for_better_disk(const WorkerCore& worker, ClientCore& client, ShardId shard, DiskState fault) {
    constexpr int64_t kMaxWaitMs = 1500;
    return worker.coordinator != nullptr &&
           ReplicaDisks(worker.coordinator->topology(), *worker.node.cluster).has_better_peer(shard, fault) &&
           client.worker.paused.pause(client, PauseReason::disk, nullptr, kMaxWaitMs);
}

void reroute_blocked_commands(WorkerCore& worker) {
    for (const ClientCore* const client : worker.clients) {
        KeyWait* const wait = client->key_wait.get();
        if (wait != nullptr && !client->cluster.entry.is_set()) worker.node.key_waits.call(*wait);
    }
}

}  // namespace torc
