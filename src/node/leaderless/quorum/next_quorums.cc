#include "node/leaderless/quorum/next_quorums.h"

#include <algorithm>

namespace torc {

bool overlaps_next_quorums(const ShardPlan& plan, Consistency level, const Quorum& answered) {
    const auto stays = [](const Replica& replica) { return replica.owner && replica.next_owner; };
    if (level == Consistency::one || std::ranges::all_of(plan.replicas, stays)) return true;
    ShardPlan next = plan;
    for (Replica& replica : next.replicas) replica.owner = replica.next_owner;
    Quorum unanswered(next, level, false), newcomers = unanswered;
    for (size_t place = 0; place < plan.replicas.size(); ++place) {
        if (!answered.counted(place)) unanswered.count(place);
        if (!plan.replicas[place].owner) newcomers.count(place);
    }
    return !unanswered.met() || newcomers.met();
}

}  // namespace torc
