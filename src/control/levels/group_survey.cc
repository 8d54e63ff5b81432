#include "control/levels/group_survey.h"

namespace torc {

ShardSet groups_where(const LevelHost& host, const RingTable& ring, const ShardSet& candidates,
                      const GroupCondition& test) {
    ShardSet passed;
    if (ring.state().linearizable.empty() || candidates.none()) return passed;
    const auto passes = [&](GroupId id, ShardId shard) {
        const std::optional<GroupSight> group = host.look_at(id);
        return group && test(shard, *group);
    };
    if (ring.state().has_one_group) return passes(kGroupOfAllShards, 0) ? passed.set() : passed;
    for_each_shard(candidates, [&](ShardId shard) { passed[shard] = passes(shard, shard); });
    return passed;
}

}  // namespace torc
