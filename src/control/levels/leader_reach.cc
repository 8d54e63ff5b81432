#include "control/levels/leader_reach.h"

#include <algorithm>

namespace torc {

unsigned LeaderReach::count_unreachable(const LevelHost& host, NodeId self, const Topology& topology,
                                        int64_t now_ms) {
    const RingTable& ring = *topology.ring;
    if (ring.state().linearizable.empty()) {
        if (ring.state().level_switch) good_until_ms_.fill(now_ms + kElectionMs);
        return 0;
    }
    if (now_ms >= next_survey_ms_) survey(host, self, topology, now_ms);
    return static_cast<unsigned>(
        std::ranges::count_if(good_until_ms_, [now_ms](int64_t until_ms) { return until_ms <= now_ms; }));
}

void LeaderReach::survey(const LevelHost& host, NodeId self, const Topology& topology, int64_t now_ms) {
    next_survey_ms_ = now_ms + kSurveyMs;
    const RingTable& ring = *topology.ring;
    const auto is_up = [&](NodeId id) {
        const Peer* const peer = topology.peer(id);
        return id == self || (peer != nullptr && peer->usable());
    };
    const ShardSet led =
        groups_where(host, ring, ShardSet().set(), [&](ShardId shard, const GroupSight& group) {
            const Leadership& leadership = group.leadership;
            if (leadership.term.node != self) return leadership.term.node != 0 && is_up(leadership.term.node);
            // A leader that is cut off isn't told that its term has ended.
            const auto owners = ring.owners(shard);
            return leadership.is_serving &&
                   2 * static_cast<size_t>(std::ranges::count_if(owners, is_up)) > owners.size();
        });
    for_each_shard(led, [&](ShardId shard) { good_until_ms_[shard] = now_ms + kElectionMs; });
}

bool has_groups_to_hand_over(const LevelHost& host, NodeId self, const Topology& topology) {
    const RingTable& ring = *topology.ring;
    const auto has_successor = [&](ShardId shard, const GroupSight& group) {
        if (group.is_locked) return group.leadership.term.node == self;
        const GroupStatus& status = group.status;
        if (status.role != GroupStatus::Role::leader) return false;
        return std::ranges::any_of(status.followers, [&](const GroupStatus::Follower& follower) {
            const Peer* const peer = topology.peer(follower.node);
            return follower.is_in_sync && ring.owns(follower.node, shard) && peer != nullptr &&
                   peer->liveness == Liveness::alive && !peer->is_leaving;
        });
    };
    return groups_where(host, ring, ring.owned(self), has_successor).any();
}

}  // namespace torc
