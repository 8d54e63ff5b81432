#include "node/leaderless/quorum/next_quorums.h"

#include <algorithm>

#include "repl/cell/cell.h"

namespace torc {

bool overlaps_next_quorums(const ShardPlan& plan, Consistency level, bool sloppy, const Quorum& answered) {
    const auto stays = [](const Replica& replica) { return replica.owner && replica.next_owner; };
    if (level == Consistency::one || std::ranges::all_of(plan.replicas, stays)) return true;
    Quorum unanswered = Quorum::after_move(plan, level), new_and_down = unanswered;
    for (size_t place = 0; place < plan.replicas.size(); ++place) {
        const Replica& replica = plan.replicas[place];
        if (!answered.counted(place)) unanswered.count(place);
        if (!replica.owner && !replica.usable) new_and_down.count(place);
    }
    return !unanswered.met() || (sloppy && new_and_down.met());
}

bool next_owner_must_confirm(const ShardPlan& plan, Consistency level, bool sloppy, std::string_view cell,
                             Stamp before_move) {
    if (sloppy && (cell.empty() || CellView::of_valid(cell).newest() <= before_move)) return false;
    Quorum own;
    own.count(static_cast<size_t>(plan.self));
    return !overlaps_next_quorums(plan, level, sloppy, own);
}

}  // namespace torc
