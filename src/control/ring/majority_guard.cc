#include "control/ring/majority_guard.h"

#include <algorithm>
#include <functional>
#include <vector>

#include "cluster/paxos/step_verdict.h"
#include "control/ring/control_state.h"
#include "keyspace/cluster_state/replica_disks.h"

namespace torc {

Presence MajorityGuard::presence_of(NodeId id) const {
    if (ReplicaDisks(*cluster_.topology(), cluster_).state_of(id) >= DiskState::full) return Presence::down;
    if (id == cluster_.self) return Presence::up;
    const Member* const known = state_.membership.find(id);
    if (known == nullptr || known->liveness >= Liveness::down) return Presence::down;
    // The links of a killed process break before gossip suspects it.
    return known->liveness == Liveness::alive && state_.links.has(id) ? Presence::up : Presence::doubtful;
}

std::optional<MajorityLoss> MajorityGuard::loss_by(const RingStep& step) const {
    const RingState& ring = state_.ring();
    // Judging a step may search for tokens.
    const auto is_up = [this](const RingMember& member) { return presence_of(member.id) == Presence::up; };
    if (std::ranges::all_of(ring.members, is_up)) return std::nullopt;
    const StepVerdict verdict = judge_step(ring, step, {});
    if (verdict.kind != StepVerdict::Kind::possible) return std::nullopt;
    return find_loss(verdict.next, std::bind_front(&MajorityGuard::presence_of, this));
}

std::optional<MajorityLoss> MajorityGuard::loss_by_move() const {
    return find_loss(state_.ring(), std::bind_front(&MajorityGuard::presence_of, this));
}

std::optional<MajorityLoss> MajorityGuard::loss_by_finishing() const {
    return find_loss(state_.ring(), [this](NodeId id) {
        const Member* const known = id == cluster_.self ? nullptr : state_.membership.find(id);
        const bool is_behind = known != nullptr && known->facts.ring_epoch < state_.ring().epoch;
        return std::max(presence_of(id), is_behind ? Presence::doubtful : Presence::up);
    });
}

std::optional<MajorityLoss> MajorityGuard::find_loss(const RingState& next,
                                                     const PresenceOf& presence) const {
    std::vector<Copies> fewer_copies;
    for (const auto& kind : cluster_.placement.kinds()) fewer_copies.push_back(kind->copies);
    return find_majority_loss(state_.ring(), next, presence, fewer_copies);
}

}  // namespace torc
