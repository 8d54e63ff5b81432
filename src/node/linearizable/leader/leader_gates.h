// The checks that the gates (node/local/dispatch/gates.h) leave to the node on which a write runs.
//
// Thread rule: the worker's thread.
#pragma once

#include "keyspace/cluster_state/replica_disks.h"
#include "keyspace/entries/position_records.h"
#include "node/local/dispatch/command_keys.h"
#include "node/local/dispatch/disk_faults.h"
#include "node/local/dispatch/gates.h"
#include "node/routing/route_input.h"

namespace torc {

/// Returns Routed::here unless the command writes, and this node lacks memory or the group can't log it. A
/// leader that can't log it hands over, and the command waits for that.
inline Routed admit_on_leader(const WorkerCore& worker, const RouteInput& in, GroupId group) {
    if (!holds_for_any(in.client, in.spec(), may_change_data)) return Routed::here;
    if (__builtin_expect(worker.out_of_memory, 0)) return in.refuse(kOutOfMemory);
    const NodeCore& node = worker.node;
    const ShardId shard = first_shard_of(group);
    const uint64_t bytes = data_added(*in.client.state, in.spec(), in.args);
    const bool lacks_room = bytes != 0 && ReplicaDisks(*worker.run.topology, *node.cluster).lacks_room(shard);
    if (__builtin_expect(bytes == 0 ? !node.log_is_failing() : !node.log_refuses_data(bytes), 1))
        return lacks_room ? in.refuse(kReplicasLackRoom) : Routed::here;
    if (!lacks_room && waits_for_better_disk(worker, in.client, shard, node.cluster->disk))
        return Routed::wait;
    return in.refuse(log_refusal(node));
}

}  // namespace torc
