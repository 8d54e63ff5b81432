#include "commands/cluster/step_check.h"

#include <utility>

#include "cluster/paxos/step_verdict.h"
#include "commands/cluster/cluster_map.h"

namespace torc {

PresenceOf presence_in(const ClusterPicture& picture, NodeId newcomer) {
    return [&picture, newcomer](NodeId id) {
        if (id == newcomer) return Presence::up;
        const ClusterNode* const node = picture.node(id);
        if (node == nullptr || is_gone(*node) || node->has_failing_log) return Presence::down;
        const bool answers = node->liveness == Liveness::alive && node->link_up && !node->is_unresponsive;
        return answers ? Presence::up : Presence::doubtful;
    };
}

std::string obstacle_of_absence(const RingState& ring, const RingState& next, const PresenceOf& presence) {
    if (std::string lack = lack_of_majority(ring, presence); !lack.empty()) return lack;
    const auto loss = find_majority_loss(ring, next, presence);
    return loss ? loss->text : "";
}

std::string obstacle_to_drain(RingState ring, NodeId leaver, const PresenceOf& presence) {
    if (auto finished = finish_move(ring)) ring = std::move(*finished);
    const StepVerdict verdict = judge_step(ring, drain_step(ring, leaver, presence), {});
    return verdict.kind == StepVerdict::Kind::possible ? obstacle_of_absence(ring, verdict.next, presence)
                                                       : "";
}

}  // namespace torc
