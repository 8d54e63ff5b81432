#include "control/ring/founder_election.h"

#include <fmt/format.h>

#include "cluster/wire/wire.h"

namespace torc {
namespace {

/// Seeds that are up have been dialled twice by then.
constexpr int64_t kForceAfterMs = 1000;
constexpr int64_t kFoundingTimeoutMs = 10'000;
constexpr int64_t kTrialLastsMs = 1000;
constexpr size_t kMaxCandidates = 1024, kMaxFoundingOutcomes = 256;

Result<void> lost_to(NodeId winner) {
    return fail(
        ErrorKind::refused,
        fmt::format(
            "Node {} belongs to a cluster already or is creating one, and this node will join that one",
            node_name(winner)));
}

}  // namespace

void FounderElection::begin(uint64_t number, bool is_forced, int64_t now_ms, bool is_trial) {
    if (attempt_ && !attempt_->expires_ms)
        return record(number, fail(ErrorKind::refused, "This node is creating a cluster already"));
    if (!attempt_) attempt_ = Attempt{.begun_ms = now_ms};
    attempt_->number = number;
    attempt_->is_forced = is_forced;
    attempt_->is_trial = is_trial;
    attempt_->expires_ms.reset();
}

bool FounderElection::on_tick(const Peers& peers, int64_t now_ms) {
    if (!attempt_) return false;
    if (attempt_->expires_ms) {
        if (now_ms >= *attempt_->expires_ms) attempt_.reset();
        return false;
    }
    const int64_t waited_ms = now_ms - attempt_->begun_ms;
    const bool skips_absent = attempt_->is_forced && waited_ms >= kForceAfterMs;
    std::set<NodeId> missing = peers.up;
    if (!skips_absent) missing.insert(candidates_.begin(), candidates_.end());
    for (const NodeId node : attempt_->consenting) missing.erase(node);
    if (missing.empty() && (peers.are_enough || skips_absent)) {
        if (!attempt_->is_trial) return true;
        attempt_->expires_ms = now_ms + kTrialLastsMs;
        record(attempt_->number, {});
        return false;
    }
    if (waited_ms < kFoundingTimeoutMs) {
        for (const NodeId node : missing)
            if (peers.up.contains(node)) send(node, Kind::request, attempt_->number);
        return false;
    }
    const std::string silent =
        missing.empty() ? "A node in cluster-seeds" : "Node " + node_name(*missing.begin());
    end(fail(ErrorKind::refused,
             silent + " doesn't answer, and may have a cluster already. Start it, or add FORCE"));
    return false;
}

void FounderElection::on_message(NodeId from, std::string_view payload, bool has_cluster) {
    WireReader reader(payload);
    const auto kind = static_cast<Kind>(reader.u8());
    const uint64_t number = reader.u64();
    std::vector<NodeId> named(reader.varint(kMaxCandidates));
    for (NodeId& node : named) node = reader.u64();
    if (!reader.finished()) return;
    if (kind == Kind::request) {
        if (has_cluster || (attempt_ && self_ < from)) return send(from, Kind::refusal, number);
        end(lost_to(from));
        note_candidate(from);
        return send(from, Kind::consent, number);
    }
    if (!attempt_ || attempt_->number != number) return;
    if (kind == Kind::refusal) return end(lost_to(from));
    if (kind != Kind::consent) return;
    attempt_->consenting.insert(from);
    for (const NodeId node : named) note_candidate(node);
}

void FounderElection::note_candidate(NodeId node) {
    if (node != self_ && candidates_.size() < kMaxCandidates) candidates_.insert(node);
}

void FounderElection::send(NodeId to, Kind kind, uint64_t number) {
    WireWriter message;
    message.u8(static_cast<uint8_t>(kind));
    message.u64(number);
    message.varint(candidates_.size());
    for (const NodeId node : candidates_) message.u64(node);
    outgoing_.push_back({to, message.take()});
}

void FounderElection::end(Result<void> outcome) {
    if (!attempt_) return;
    record(attempt_->number, std::move(outcome));
    attempt_.reset();
}

void FounderElection::record(uint64_t number, Result<void> outcome) {
    const std::lock_guard guard(mutex_);
    outcomes_.insert_or_assign(number, std::move(outcome));  // a trial can still lose after its success
    if (outcomes_.size() > kMaxFoundingOutcomes) outcomes_.erase(outcomes_.begin());
    recorded_.notify_all();
}

void FounderElection::await_outcome(uint64_t number) const {
    std::unique_lock lock(mutex_);
    const auto timeout = std::chrono::milliseconds(kFoundingTimeoutMs) + std::chrono::seconds(1);
    recorded_.wait_for(lock, timeout, [&] { return outcomes_.contains(number); });
}

std::optional<Result<void>> FounderElection::outcome(uint64_t number) const {
    const std::lock_guard guard(mutex_);
    if (const auto found = outcomes_.find(number); found != outcomes_.end()) return found->second;
    if (outcomes_.size() < kMaxFoundingOutcomes || number > outcomes_.rbegin()->first) return std::nullopt;
    return Result<void>(fail(ErrorKind::not_found, "The outcome is no longer known: see TORC.RING"));
}

}  // namespace torc
