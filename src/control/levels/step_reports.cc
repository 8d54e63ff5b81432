#include "control/levels/step_reports.h"

#include <fmt/format.h>

#include <utility>

#include "cluster/wire/wire.h"

namespace torc {
namespace {

constexpr int64_t kRepeatReportMs = 250;
constexpr size_t kLongestFailure = 256;

}  // namespace

StepReport& StepReports::own(const RingState& ring) {
    StepReport& report = reports_[self_];
    if (find(ring, self_) == nullptr) {
        report = {};
        report.cluster_id = ring.cluster_id;
        report.epoch = ring.epoch;
    }
    return report;
}

std::vector<Outgoing> StepReports::take_outgoing(const RingState& ring, int64_t now_ms) {
    const StepReport& report = own(ring);
    if (sent_ == report && now_ms < repeat_ms_) return {};
    sent_ = report;
    repeat_ms_ = now_ms + kRepeatReportMs;
    WireWriter message;
    message.u64(report.cluster_id);
    message.u64(report.epoch);
    message.u8(static_cast<uint8_t>(report.stage));
    message.raw(shard_set_bytes(report.groups));
    message.string(std::string_view(report.failure).substr(0, kLongestFailure));
    std::vector<Outgoing> outgoing;
    for (const RingMember& member : ring.members)
        if (member.id != self_) outgoing.push_back({member.id, message.bytes()});
    return outgoing;
}

void StepReports::on_message(const RingState& ring, NodeId from, std::string_view payload) {
    WireReader reader(payload);
    StepReport report;
    report.cluster_id = reader.u64();
    report.epoch = reader.u64();
    report.stage = static_cast<SwitchStage>(reader.u8());
    report.groups = shard_set_of(reader.raw(kShardSetBytes));
    report.failure = reader.string(kLongestFailure);
    if (!reader.finished() || report.stage > SwitchStage::ready || ring.member(from) == nullptr) return;
    std::erase_if(reports_, [&](const auto& each) { return ring.member(each.first) == nullptr; });
    reports_[from] = std::move(report);
}

const StepReport* StepReports::find(const RingState& ring, NodeId member) const {
    const auto found = reports_.find(member);
    if (found == reports_.end()) return nullptr;
    const StepReport& report = found->second;
    return report.cluster_id == ring.cluster_id && report.epoch == ring.epoch ? &report : nullptr;
}

ShardSet StepReports::ready_groups(const RingState& ring) const {
    ShardSet groups;
    for (const RingMember& member : ring.members)
        if (const StepReport* const report = find(ring, member.id)) groups |= report->groups;
    return groups;
}

bool StepReports::has_reached(const RingState& ring, NodeId member, SwitchStage stage) const {
    const StepReport* const report = find(ring, member);
    return report != nullptr && report->stage >= stage;
}

NodeId StepReports::member_before(const RingState& ring, SwitchStage stage) const {
    for (const RingMember& member : ring.members)
        if (!has_reached(ring, member.id, stage)) return member.id;
    return 0;
}

std::string StepReports::failure(const RingState& ring) const {
    for (const RingMember& member : ring.members) {
        const StepReport* const report = find(ring, member.id);
        if (report != nullptr && !report->failure.empty())
            return fmt::format("node {} {}", node_name(member.id), report->failure);
    }
    return {};
}

}  // namespace torc
