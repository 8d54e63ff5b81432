#include "consensus/replication/read_index.h"

#include <algorithm>
#include <utility>

namespace torc::consensus {
namespace {

constexpr int64_t kSurveyIntervalMs = 1000;

}  // namespace

ReadIndex::ReadIndex(const GroupState& state) : state_(state) {
    for (const NodeId node : state.quorum.voters()) {
        if (node != state.self) voters_.emplace_back().node = node;
    }
    if (voters_.empty()) round_ = confirmed_ = 1;
}

const ReadIndex::Voter* ReadIndex::find(NodeId node) const {
    const auto voter = std::ranges::find(voters_, node, &Voter::node);
    return voter != voters_.end() ? &*voter : nullptr;
}

bool ReadIndex::begin_round(const Outlet& out) {
    const bool is_late = std::exchange(is_late_, false) && !is_idle();
    if (wanted_ <= round_ && !is_late) return false;
    ++round_;
    if (is_late || out.now_ms() >= survey_at_ms_) {
        if (survey_round_ == 0) survey_round_ = round_;
        survey_at_ms_ = out.now_ms() + kSurveyIntervalMs;
    }
    for (Voter& voter : voters_) {
        if (survey_round_ != 0 || voter.is_quick) voter.asked = round_;
    }
    return true;
}

bool ReadIndex::is_asked(NodeId node) const {
    const Voter* const voter = find(node);
    return voter != nullptr && voter->asked == round_;
}

bool ReadIndex::is_owed_by(NodeId node) const {
    const Voter* const voter = find(node);
    return voter != nullptr && voter->answered < voter->asked;
}

void ReadIndex::on_answer(NodeId from, uint64_t round) {
    const auto sender = std::ranges::find(voters_, from, &Voter::node);
    if (sender == voters_.end() || round <= sender->answered || round > round_) return;
    sender->answered = round;
    confirmed_ = state_.quorum.reached_by_majority([&](NodeId node) {
        const Voter* const voter = find(node);
        return voter != nullptr ? voter->answered : round_;
    });
    if (survey_round_ == 0 || confirmed_ < survey_round_) return;
    for (Voter& voter : voters_) voter.is_quick = voter.answered >= survey_round_;
    survey_round_ = 0;
}

void ReadIndex::on_link_lost(NodeId node) {
    const Voter* const voter = find(node);
    if (voter == nullptr || !voter->is_quick) return;
    is_late_ = true;
    survey_at_ms_ = INT64_MIN;
}

void ReadIndex::on_tick() {
    is_late_ = is_late_ || confirmed_ < round_at_tick_;
    round_at_tick_ = round_;
}

}  // namespace torc::consensus
