#include "control/peers/disk_reports.h"

namespace torc {
namespace {

constexpr int64_t kDiskReportIntervalMs = 200;
constexpr int64_t kDiskReportLifetimeMs = 2000;

}  // namespace

std::optional<std::string> DiskReports::on_tick(DiskState own, int64_t now_ms) {
    const auto has_expired = [now_ms](const auto& fault) { return now_ms >= fault.second.expires_ms; };
    const bool is_new = std::exchange(own_, own) != own;
    has_changed_ |= std::erase_if(faults_, has_expired) != 0 || is_new;
    // A peer that misses the end of a fault would go on refusing writes until its report expires.
    if (own != DiskState::healthy) repeats_until_ms_ = now_ms + kDiskReportLifetimeMs;
    if (!is_new && (now_ms >= repeats_until_ms_ || now_ms < next_report_ms_)) return std::nullopt;
    next_report_ms_ = now_ms + kDiskReportIntervalMs;
    return std::string(1, static_cast<char>(own));
}

void DiskReports::on_message(NodeId from, uint64_t actor, std::string_view payload, int64_t now_ms) {
    if (payload.size() != 1) return;
    const auto state = static_cast<DiskState>(static_cast<uint8_t>(payload.front()));
    if (state > DiskState::hung) return;
    has_changed_ |= state != state_of(from, actor);
    if (state == DiskState::healthy)
        faults_.erase(from);
    else
        faults_[from] = {state, actor, now_ms + kDiskReportLifetimeMs};
}

DiskState DiskReports::state_of(NodeId peer, uint64_t actor) const {
    const auto found = faults_.find(peer);
    return found == faults_.end() || found->second.actor != actor ? DiskState::healthy : found->second.state;
}

}  // namespace torc
