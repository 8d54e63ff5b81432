#include "node/linearizable/groups/group_members.h"

#include "keyspace/entries/position_records.h"

namespace torc {

bool is_in_use(const RingState& ring, GroupId group) {
    return !ring.linearizable.empty() && ring.has_one_group == (group == kGroupOfAllShards);
}

GroupMembers members_of(const RingTable& ring, GroupId group) {
    const RingState& state = ring.state();
    if (!is_in_use(state, group)) return {};
    GroupMembers members;
    members.epoch = state.epoch;
    members.since_epoch = state.groups_since;
    const ShardId shard = first_shard_of(group);
    members.owners.assign(ring.owners(shard).begin(), ring.owners(shard).end());
    if (state.move) {
        members.next_owners.assign(ring.next_owners(shard).begin(), ring.next_owners(shard).end());
        members.is_joint = state.move->is_joint;
    }
    for (const RingMember& member : state.members)
        if (!ring.owns(member.id, shard) && !ring.will_own(member.id, shard))
            members.others.push_back(member.id);
    return members;
}

}  // namespace torc
