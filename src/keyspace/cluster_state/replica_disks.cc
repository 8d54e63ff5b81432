#include "keyspace/cluster_state/replica_disks.h"

#include <algorithm>
#include <functional>

namespace torc {

DiskState ReplicaDisks::state_of(NodeId node) const {
    if (node == self_) return own_;
    const Peer* const peer = topology_.peer(node);
    return peer == nullptr ? DiskState::healthy : peer->disk;
}

template <class Predicate>
size_t ReplicaDisks::count_live(ShardId shard, Predicate holds) const {
    return static_cast<size_t>(std::ranges::count_if(topology_.ring->owners(shard), [&](NodeId node) {
        const Peer* const peer = topology_.peer(node);
        return (node == self_ || (peer != nullptr && peer->liveness == Liveness::alive)) && holds(node);
    }));
}

bool ReplicaDisks::has_better_peer(ShardId shard, DiskState than) const {
    return count_live(shard, [&](NodeId node) { return node != self_ && state_of(node) < than; }) != 0;
}

bool ReplicaDisks::has_healthy_majority(ShardId shard, NodeId without) const {
    const auto is_healthy = [&](NodeId node) {
        return node != without && state_of(node) == DiskState::healthy;
    };
    return 2 * count_live(shard, is_healthy) > topology_.ring->owners(shard).size();
}

bool ReplicaDisks::is_replaceable() const {
    bool has_majority = false;
    for_each_shard(topology_.ring->owned(self_) | topology_.ring->next_owned(self_),
                   [&](ShardId shard) { has_majority = has_majority || has_healthy_majority(shard, self_); });
    return has_majority;
}

bool ReplicaDisks::has_too_few_with_room(ShardId shard) const {
    const auto refuses = [this](NodeId node) { return refuses_data(state_of(node)); };
    return count_live(shard, refuses) != 0 &&
           2 * count_live(shard, std::not_fn(refuses)) <= topology_.ring->owners(shard).size();
}

}  // namespace torc
