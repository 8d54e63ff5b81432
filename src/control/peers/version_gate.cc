#include "control/peers/version_gate.h"

#include <algorithm>
#include <utility>

#include "base/io/log.h"
#include "base/text/ascii.h"
#include "cluster/wire/bus_hello.h"
#include "cluster/wire/cell_name.h"

namespace torc {
namespace {

/// Releases before bus version 11 send "" and store "1" for the version that has databases.
uint16_t parse_common_version(std::string_view text) {
    if (text.empty() || text == "1") return kBusVersionDatabases;
    return std::min(parse_digits<uint16_t>(text).value_or(0), kBusVersionMax);
}

}  // namespace

VersionGate::VersionGate(Disk& disk, std::string directory, NodeId self)
    : file_(disk, std::move(directory), "cluster-databases"), self_(self) {
    if (const auto saved = file_.load()) common_ = parse_common_version(*saved);
}

void VersionGate::on_link_up(NodeId peer, uint16_t bus_version) {
    versions_[peer] = bus_version;
    told_.erase(peer);
}

void VersionGate::on_announcement(NodeId peer, std::string_view message) {
    announced_[peer] = parse_common_version(message);
}

uint16_t VersionGate::decide(const RingState& ring) {
    if (ring.members.empty()) return kBusVersionMax;
    uint16_t lowest_linked = kBusVersionMax, assumed = common_;
    bool has_unknown = false;
    for (const RingMember& member : ring.members) {
        if (member.id == self_) continue;
        if (const auto version = versions_.find(member.id); version != versions_.end())
            lowest_linked = std::min(lowest_linked, version->second);
        else
            has_unknown = true;
        if (const auto told = announced_.find(member.id); told != announced_.end())
            assumed = std::max(assumed, told->second);
    }
    for (auto& [peer, version] : announced_) version = std::min(version, lowest_linked);
    uint16_t common = has_unknown ? std::min(lowest_linked, assumed) : lowest_linked;
    if (common < kBusVersionDatabases) common = 0;
    if (std::exchange(common_, common) == common) return common;
    if (common == 0)
        log_warning("A member runs an older release: only database 0 is available until it is upgraded");
    told_.clear();
    file_.set(announcement());
    return common;
}

std::vector<NodeId> VersionGate::take_peers_to_tell(const RingState& ring) {
    std::vector<NodeId> peers;
    if (common_ == 0 || ring.member(self_) == nullptr) return peers;
    for (const auto& [peer, version] : versions_)
        if (version >= kBusVersionDatabases && told_.insert(peer).second) peers.push_back(peer);
    return peers;
}

std::string VersionGate::announcement() const {
    return std::to_string(common_);
}

}  // namespace torc
