// One coordinator or many: the operator's choice, the automatic switch, and the spares of a ring with one.
#include <fmt/format.h>

#include "base/io/log.h"
#include "control/control_plane.h"

namespace torc {

/// A member that is linked and speaks an older bus version; null if there is none.
const Member* ControlPlane::member_older_than(uint16_t bus_version) const {
    for (const auto& [id, links] : links_)
        if (agreement_.ring().member(id) != nullptr && links.any()->version() < bus_version)
            return membership_->find(id);
    return nullptr;
}

void ControlPlane::set_coordinators(Coordinators coordinators) {
    submit([this, coordinators] {
        RingStep step;
        step.kind = RingStep::Kind::set_coordination;
        step.coordinators = coordinators;
        if (const Member* const old = member_older_than(kBusVersionOneCoordinator);
            old != nullptr && coordinators == Coordinators::one) {
            return note(fmt::format("node {} has to be upgraded before one node can coordinate",
                                    node_name(old->facts.id)));
        }
        if (coordinators == Coordinators::all && member_older_than(kBusVersionSpares) != nullptr) {
            step.coordinators = Coordinators::automatic;
            note("An older node can't store the choice of ALL: repeat it when all nodes are upgraded");
        }
        wish_ = agreement_.propose(step, now().monotonic_ms);
    });
}

void ControlPlane::switch_if_wanted() {
    // With linearizable keys the LevelSwitcher takes the request.
    if (wish_ != 0 || cluster_.topology()->ring->has_levels()) return;
    const std::string command = cluster_.switch_request.take();
    if (command.empty() || !agreement_.ring().may_switch() || member_older_than(kBusVersionSpares) != nullptr)
        return;
    log_notice("A client's {} needs keys of several slots (cluster-coordinators auto)", command);
    RingStep step;
    step.kind = RingStep::Kind::switch_to_one;
    wish_ = agreement_.propose(step, now().monotonic_ms);
}

void ControlPlane::log_coordination(const RingState& before, const RingState& after) const {
    const bool has_one = after.coordinators == Coordinators::one;
    if (has_one && before.coordinators != Coordinators::one)
        log_notice(
            "The ring has switched to one coordinator for all slots. TORC.RING COORDINATORS ALL undoes that");
    for (const RingMember& member : after.members)
        if (has_one && after.is_spare(member.id) && !before.is_spare(member.id))
            log_warning("Node {} has joined as a spare. {}", node_name(member.id), kHowToShard);
    if (has_one && after.move && after.move->kind == RingMove::Kind::join && !before.move &&
        before.takes_spares(after.member(after.move->subject)->datacenter)) {
        log_warning(
            "Node {} can't join as a spare, because a node runs an older release. Commands over several "
            "slots will get CROSSSLOT until it is drained",
            node_name(after.move->subject));
    }
}

const RingMember* ControlPlane::live_spare(const std::function<bool(const RingMember&)>& fits) const {
    const RingState& ring = agreement_.ring();
    for (const RingMember& member : ring.members) {
        const Member* const known = membership_->find(member.id);
        const bool is_alive =
            member.id == settings_.self.id || (known != nullptr && known->liveness == Liveness::alive);
        if (is_alive && ring.is_spare(member.id) && fits(member)) return &member;
    }
    return nullptr;
}

/// A spare takes this node's place if there is one, so that no key has fewer copies meanwhile.
RingStep ControlPlane::drain_step() const {
    const RingState& ring = agreement_.ring();
    RingStep step;
    step.kind = RingStep::Kind::leave;
    step.node = settings_.self.id;
    if (ring.is_spare(step.node)) return step;
    const std::string& datacenter = ring.member(step.node)->datacenter;
    if (const RingMember* const spare =
            live_spare([&](const RingMember& member) { return member.datacenter == datacenter; })) {
        step.kind = RingStep::Kind::replace;
        step.member = *spare;
    }
    return step;
}

/// A spare gets its share when an owner has left the ring, or when the ring is to be sharded.
void ControlPlane::promote_spare() {
    const RingState& ring = agreement_.ring();
    const RingMember* const spare =
        live_spare([&](const RingMember& member) { return !ring.takes_spares(member.datacenter); });
    if (spare == nullptr) return;
    log_notice("Spare node {} is given a share of the keys", node_name(spare->id));
    RingStep step;
    step.kind = RingStep::Kind::join;
    step.member = *spare;
    wish_ = agreement_.propose(step, now().monotonic_ms);
}

}  // namespace torc
