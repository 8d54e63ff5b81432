#include "node/peers/cell_feed/replica_admission.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <vector>

#include "consensus/group_table.h"
#include "keyspace/cluster_state/cluster_core.h"
#include "keyspace/cluster_state/shard_plan.h"

namespace torc {
namespace {

/// On a ring with one coordinator, where all shards have the owners of the first.
bool keeps_every_key(const ClusterCore& cluster, const RingTable& ring, NodeId node) {
    const Copies rank = ring.rank(ring.owners(0), node);
    return rank != kAllOwners && std::ranges::all_of(cluster.placement.kinds(), [rank](const auto& kind) {
               return rank < kind->copies;
           });
}

}  // namespace

Result<void> check_keeps_all_keys(const ClusterCore& cluster) {
    const auto topology = cluster.topology();
    const RingTable& ring = *topology->ring;
    if (ring.owners(0).empty()) return fail(ErrorKind::refused, "this node is not in a cluster yet");
    if (!ring.decides_as_one())
        return fail(
            ErrorKind::refused,
            "a sharded cluster can have no Redis replicas. Switch it to one coordinator with TORC.RING "
            "COORDINATORS ONE, or write an RDB file with `torc export`");
    if (keeps_every_key(cluster, ring, cluster.self)) return {};
    std::vector<std::string> others;
    for (const Peer& peer : topology->peers)
        if (keeps_every_key(cluster, ring, peer.id))
            others.push_back(fmt::format("{}:{}", peer.client.host, peer.client.port));
    return fail(ErrorKind::refused,
                fmt::format("this node doesn't keep a copy of every key. Point Redis replicas at {}",
                            fmt::join(others, " or ")));
}

bool is_copy_in_sync(const ClusterCore& cluster) {
    if (!cluster.gathered() || !cluster.settled_shards().all()) return false;
    const auto topology = cluster.topology();
    const RingTable& ring = *topology->ring;
    if (ring.state().linearizable.empty()) return true;
    const auto groups = static_cast<ShardId>(ring.state().has_one_group ? 1 : kShards);
    for (ShardId shard = 0; shard < groups; ++shard) {
        SharedGroup* const group = group_of_shard(ring, cluster, shard);
        if (group == nullptr) return false;
        const GroupStatus status = group->lock()->status();
        if (status.is_transferring || status.term.node == 0 || status.last.term != status.term) return false;
    }
    return true;
}

}  // namespace torc
