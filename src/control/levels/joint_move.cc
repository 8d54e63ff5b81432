#include "control/levels/joint_move.h"

#include <algorithm>

#include "control/levels/group_survey.h"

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

}  // namespace torc
