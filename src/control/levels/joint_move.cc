#include "control/levels/joint_move.h"

#include <fmt/format.h>

#include <algorithm>

namespace torc {

ShardSet moving_groups(const RingTable& ring) {
    ShardSet moving;
    for (const RingMember& member : ring.state().members)
        moving |= ring.owned(member.id) ^ ring.next_owned(member.id);
    return moving;
}

ShardSet groups_ready_to_move(const LevelHost& host, const RingTable& ring, const ShardSet& candidates) {
    return groups_where(host, ring, candidates, [&](ShardId shard, const GroupSight& group) {
        if (!group.serves_in(ring.epoch())) return false;
        if (ring.state().move->is_joint) return true;
        return std::ranges::all_of(ring.next_owners(shard), [&](NodeId owner) {
            const GroupStatus::Follower* const follower = group.follower(owner);
            return ring.owns(owner, shard) || (follower != nullptr && follower->is_in_sync);
        });
    });
}

std::string obstacle_to_moving(const ClusterCore& cluster, int64_t monotonic_ms) {
    const std::shared_ptr<const RingTable> ring = cluster.topology()->ring;
    for (ShardId shard = 0; shard < kShards; ++shard) {
        if (cluster.stranded_until_ms[shard].load(std::memory_order_relaxed) <= monotonic_ms) continue;
        if (ring->state().move && !moving_groups(*ring)[shard]) continue;
        return fmt::format(
            "the only copy of slots {} to {} is damaged. Stop node {}, and restore a backup or give the "
            "lost keys up with `torc check --repair`",
            shard * kSlotsPerShard, (shard + 1) * kSlotsPerShard - 1, node_name(cluster.self));
    }
    return {};
}

}  // namespace torc
