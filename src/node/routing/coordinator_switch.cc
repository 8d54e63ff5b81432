#include "node/routing/coordinator_switch.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "cluster/wire/bus_hello.h"
#include "commands/errors.h"

namespace torc {
namespace {

constexpr int64_t kSwitchTimeouts = 5;
constexpr std::string_view kNotAgreed =
    "TRYAGAIN this request needs one coordinator for all keys, and too few nodes have agreed to that yet";

}  // namespace

ModeTraits usable_mode(const PeerLayer& peers) {
    const auto allows = [&peers](uint16_t bus_version) {
        return peers.cluster.switch_request.is_allowed() &&
               peers.links.peer_older_than(bus_version) == nullptr;
    };
    const RingTable& ring = peers.plans.ring();
    ModeTraits mode = ring.traits();
    mode.may_switch = mode.may_switch && allows(bus_since::kSpares);
    mode.is_provisional =
        mode.is_provisional && ring.state().members.size() > 1 && allows(bus_since::kSpares);
    mode.has_transactions =
        mode.has_transactions && (ring.state().colocation.is_changing() || allows(bus_since::kTransactions));
    return mode;
}

std::string_view CoordinatorSwitch::remedy() const {
    if (may_switch()) return "The cluster is switching to one coordinator for all keys: try again";
    const RingTable& ring = peers_.plans.ring();
    const auto is_owner = [&](const RingMember& member) {
        return ring.state().is_spare(member.id) || ring.owns(member.id, 0);
    };
    if (std::ranges::all_of(ring.state().members, is_owner))
        return "Give the keys a common {tag}, or run TORC.RING COORDINATORS ONE";
    return "Give the keys a common {tag}, or drain nodes until each holds every key and run TORC.RING "
           "COORDINATORS ONE";
}

/// True if waiting may help. A peer that knows a newer ring may have forwarded the command by it.
bool CoordinatorSwitch::is_coming() const {
    return peers_.plans.ring().traits().has_one_coordinator || may_switch() ||
           peers_.plans.awaits_newer_ring();
}

bool CoordinatorSwitch::has_one_coordinator() {
    ShardPlans& plans = peers_.plans;
    if (!plans.ring().traits().has_one_coordinator) return false;
    const View view{plans.topology().version, peers_.cluster.unsettle_count()};
    if (view == united_in_) return true;
    const NodeId coordinator = coordinator_of(plans.plan(0));
    for (unsigned checked = 0; checked < kShards;
         ++checked, apart_ = static_cast<ShardId>((apart_ + 1) % kShards))
        if (coordinator_of(plans.plan(apart_)) != coordinator) return false;
    united_in_ = view;
    is_stuck_ = false;
    return true;
}

Routed CoordinatorSwitch::wait_for_one_coordinator(const RouteInput& in) {
    if (peers_.plans.ring().state().members.empty()) return in.refuse(kNotInACluster);
    if (!is_coming()) return in.refuse(fmt::format("{}. {}", errors::kCrossSlot, remedy()));
    if (!pause(in.client)) {
        return in.refuse(peers_.plans.ring().traits().has_one_coordinator
                             ? "TRYAGAIN the keys of this request are on their way to another coordinator"
                             : kNotAgreed);
    }
    if (may_switch()) peers_.cluster.switch_request.make(upper_case(in.spec().name));
    united_in_ = {};  // the caller may have seen a part of a handover that this view doesn't show
    return Routed::wait;
}

Routed CoordinatorSwitch::wait_for_switch(const RouteInput& in) {
    if (!peers_.plans.ring().traits().is_provisional) return wait_for_one_coordinator(in);
    // The previous coordinator carries on until this node has taken over, and a WATCH there would be lost.
    // But a node that has much to catch up on mustn't hold the command back.
    const int64_t takeover_until_ms = peers_.clock.now_ms() + peers_.clock.request_timeout_ms();
    const auto is_over = [this, takeover_until_ms] {
        const RingTable& ring = peers_.plans.ring();
        const NodeId self = peers_.cluster.self;
        if (usable_mode(peers_).is_provisional) return false;
        if (ring.state().coordinators != Coordinators::one || peers_.clock.now_ms() >= takeover_until_ms)
            return true;
        return ring.first_owner(0, peers_.cluster.datacenter) != self ||
               coordinator_of(peers_.plans.plan(0)) == self;
    };
    if (!pause(in.client, is_over)) return in.refuse(kNotAgreed);
    peers_.cluster.switch_request.make(upper_case(in.spec().name));
    return Routed::wait;
}

Routed CoordinatorSwitch::wait_for_handover(const RouteInput& in) {
    if (has_one_coordinator()) return Routed::here;
    is_stuck_ = is_stuck_ || !pause(in.client);
    return is_stuck_ ? Routed::here : Routed::wait;
}

/// Returns false if the command has waited long enough.
bool CoordinatorSwitch::pause(ClientCore& client, PausedClients::Condition is_over) {
    const int64_t timeout_ms =
        peers_.wait_within_deadline_ms(client, kSwitchTimeouts * peers_.clock.request_timeout_ms());
    return peers_.paused.pause(client, PauseReason::coordinator, std::move(is_over), timeout_ms);
}

bool CoordinatorSwitch::pause(ClientCore& client) {
    const auto is_one = [this] { return peers_.plans.ring().traits().has_one_coordinator; };
    // If all nodes begin to coordinate, the handover never ends, and the command needs another route.
    return pause(client, [this, is_one, was_one = is_one()] {
        return has_one_coordinator() || !is_coming() || (was_one && !is_one());
    });
}

}  // namespace torc
