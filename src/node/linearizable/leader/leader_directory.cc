#include "node/linearizable/leader/leader_directory.h"

#include <utility>

namespace torc {

void LeaderDirectory::refresh(GroupId group, State& state) const {
    const Topology& topology = peers_.plans.topology();
    state.topology_version = topology.version;
    const auto owners = topology.ring->owners(group == kGroupOfAllShards ? 0 : group);
    const auto usable = std::ranges::count_if(owners, [&](NodeId owner) {
        const Peer* const peer = topology.peer(owner);
        return owner == peers_.cluster.self || (peer != nullptr && peer->usable());
    });
    state.has_majority = 2 * static_cast<size_t>(usable) > owners.size();
}

/// The answer is kept for the loop iteration, because it takes the group's mutex.
bool LeaderDirectory::is_congested(GroupId group) {
    State& known = state(group);
    const int64_t now_ns = peers_.clock.now_ns();
    if (std::exchange(known.congestion_checked_ns, now_ns) != now_ns || known.is_congested)
        known.is_congested = views_.table()[group].lock()->is_congested();
    return known.is_congested;
}

void LeaderDirectory::watch(GroupId group) {
    State& known = state(group);
    ++known.watchers;
    if (!std::exchange(known.is_listed, true)) watched_.push_back(group);
}

bool LeaderDirectory::take_change() {
    const uint64_t topology_version = peers_.plans.topology().version;
    bool has_changed = std::exchange(has_changed_, false);
    has_changed |= std::exchange(topology_version_, topology_version) != topology_version;
    std::erase_if(watched_, [&](GroupId group) {
        State& known = states_[group];
        known.is_listed = known.watchers != 0;
        if (!known.is_listed) return true;
        const uint64_t version = views_.table()[group].leadership_version();
        has_changed |= std::exchange(known.leadership_version, version) != version;
        return false;
    });
    return has_changed;
}

}  // namespace torc
