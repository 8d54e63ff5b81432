#include "control/peers/version_gate.h"

#include <algorithm>
#include <utility>

#include "base/io/log.h"
#include "base/text/ascii.h"

namespace torc {
namespace {

/// Releases before bus version 11 send "" and store "1" for the version that has databases.
uint16_t parse_common_version(std::string_view text) {
    if (text.empty() || text == "1") return bus_since::kDatabases;
    return std::min(parse_digits<uint16_t>(text).value_or(0), kBusVersionMax);
}

}  // namespace

VersionGate::VersionGate(Disk& disk, std::string directory, NodeId self, const PeerVersions& versions)
    : file_(disk, std::move(directory), "cluster-databases"), self_(self), versions_(versions) {
    if (const auto saved = file_.load()) common_ = parse_common_version(*saved);
}

void VersionGate::on_announcement(NodeId peer, std::string_view message) {
    announced_[peer] = parse_common_version(message);
}

uint16_t VersionGate::decide(const RingState& ring) {
    if (ring.members.empty()) return kBusVersionMax;
    const uint16_t lowest_linked = versions_.lowest_known(ring);
    const bool has_unknown = !versions_.all_have(kBusVersionMin, ring, self_);
    uint16_t assumed = common_;
    for (const auto& [peer, version] : announced_)
        if (ring.member(peer) != nullptr) assumed = std::max(assumed, version);
    for (auto& [peer, version] : announced_) version = std::min(version, lowest_linked);
    uint16_t common = has_unknown ? std::min(lowest_linked, assumed) : lowest_linked;
    if (common < bus_since::kDatabases) common = 0;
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
    for (const auto& [peer, version] : versions_.all())
        if (version >= bus_since::kDatabases && told_.insert(peer).second) peers.push_back(peer);
    return peers;
}

std::string VersionGate::announcement() const {
    return std::to_string(common_);
}

}  // namespace torc
