// The part of the keys that cluster clients expect of one node.
//
// Thread rule: the client's thread.
#pragma once

#include "commands/acl/user_table.h"
#include "commands/cluster/port_view.h"
#include "keyspace/cluster_state/cluster_core.h"

namespace torc {

/// The shard's primary in this node's slot map (commands/cluster/cluster_map.h), or 0 if no owner is alive.
/// Another node coordinates the shard while this one catches up or stops.
inline NodeId mapped_primary(const Topology& topology, NodeId self, ShardId shard) {
    for (const NodeId owner : topology.ring->owners(shard)) {
        const Peer* const peer = topology.peer(owner);
        if (owner == self || (peer != nullptr && peer->liveness == Liveness::alive)) return owner;
    }
    return 0;
}

/// True if the client's walks cover only the shards of which this node is the shown_owner(). A cluster's
/// only primary answers for all keys even while it catches up, because its clients ask no other node.
inline bool walks_own_share(const ClientState& client, const LiveSettings& live, const Topology& topology,
                            NodeId self) {
    if (!expects_own_share(client, live) || client.user == kPeerUser) return false;
    return !topology.ring->traits().has_one_coordinator || mapped_primary(topology, self, 0) != self;
}

}  // namespace torc
