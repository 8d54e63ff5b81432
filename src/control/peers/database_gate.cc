#include "control/peers/database_gate.h"

#include <utility>

#include "base/io/log.h"
#include "cluster/wire/cell_name.h"

namespace torc {

DatabaseGate::DatabaseGate(Disk& disk, std::string directory, NodeId self)
    : file_(disk, std::move(directory), "cluster-databases"), self_(self) {
    const auto saved = file_.load();
    enabled_ = saved && *saved == "1";
}

void DatabaseGate::on_link_up(NodeId peer, uint16_t bus_version) {
    versions_[peer] = bus_version;
    if (bus_version >= kBusVersionDatabases)
        untold_.insert(peer);
    else
        untold_.erase(peer);
}

bool DatabaseGate::decide(const RingState& ring) {
    if (ring.members.empty()) return true;
    bool has_old = false, has_unknown = false, is_announced = false;
    for (const RingMember& member : ring.members) {
        if (member.id == self_) continue;
        const auto version = versions_.find(member.id);
        has_unknown |= version == versions_.end();
        has_old |= version != versions_.end() && version->second < kBusVersionDatabases;
        is_announced |= announced_by_.contains(member.id);
    }
    if (has_old) announced_by_.clear();
    const bool enabled = !has_old && (enabled_ || !has_unknown || is_announced);
    if (std::exchange(enabled_, enabled) == enabled) return enabled;
    if (!enabled)
        log_warning("A member runs an older release: only database 0 is available until it is upgraded");
    file_.set(enabled ? "1" : "0");
    return enabled;
}

std::vector<NodeId> DatabaseGate::take_peers_to_tell(const RingState& ring) {
    if (!enabled_ || ring.member(self_) == nullptr) return {};
    const std::set<NodeId> peers = std::exchange(untold_, {});
    return {peers.begin(), peers.end()};
}

}  // namespace torc
