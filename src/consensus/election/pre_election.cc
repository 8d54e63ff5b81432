#include "consensus/election/pre_election.h"

#include <algorithm>
#include <tuple>

#include "base/mutant.h"

namespace torc::consensus {
namespace {

constexpr int64_t kShortestRoundMs = 100;
constexpr unsigned kRoundDoublings = 3;
constexpr uint64_t kRoundJitterMs = 50;
/// A better candidate may be unable to win for reasons that this node doesn't see.
constexpr unsigned kRoundsLeftToBetter = 3;
constexpr unsigned kRoundsLeftIfUnfit = 8;

}  // namespace

PreVote describe_self(const GroupState& state, const Outlet& out) {
    return {.promised = state.promise.term,
            .last = state.copy.last(),
            .is_answer = false,
            .is_willing = true,
            .is_amnesiac = state.promise.is_amnesiac,
            .may_lead = state.may_lead && state.copy.transfer == LocalCopy::Transfer::none &&
                        out.reaches_majority() && out.now_ms() >= state.ranks_low_until_ms};
}

PreElection::PreElection(GroupState& state, const Outlet& out) : state_(state) {
    for (const NodeId node : state.quorum.voters()) voters_.emplace_back().node = node;
    begin_round(out);
}

void PreElection::begin_round(const Outlet& out) {
    for (Voter& voter : voters_) on_link_lost(voter.node);
    round_ends_ms_ = out.now_ms() + (kShortestRoundMs << std::min(rounds_++, kRoundDoublings)) +
                     static_cast<int64_t>(state_.rng.below(kRoundJitterMs));
}

void PreElection::on_pre_vote(NodeId from, const PreVote& pre_vote) {
    const auto voter = std::ranges::find(voters_, from, &Voter::node);
    if (voter != voters_.end()) *voter = {from, true, pre_vote};
}

void PreElection::on_link_lost(NodeId node) {
    const auto voter = std::ranges::find(voters_, node, &Voter::node);
    if (voter != voters_.end()) *voter = {node, false, std::nullopt};
}

bool PreElection::could_win(const Voter& candidate) const {
    if (!candidate.answer || !candidate.answer->is_willing) return false;
    // An owner at the zero position has the data from before the group began. A coming owner has nothing.
    if (candidate.answer->last.number == 0 && !state_.quorum.is_owner(candidate.node)) return false;
    const auto answer_of = [&](NodeId node) -> const std::optional<PreVote>& {
        return std::ranges::find(voters_, node, &Voter::node)->answer;
    };
    return state_.quorum.elects(
        [&](NodeId node) {
            const auto& answer = answer_of(node);
            return answer && answer->is_willing &&
                   (state_.quorum.may_vote_for(*candidate.answer, node, *answer) ||
                    mutant("vote-for-lower-position"));
        },
        [&](NodeId node) {
            const auto& answer = answer_of(node);
            return answer && answer->is_amnesiac;
        });
}

const PreElection::Voter* PreElection::best_candidate() const {
    const Voter* best = nullptr;
    std::tuple<bool, Position, bool> best_rank;
    for (const Voter& voter : voters_) {
        if (!voter.answer || !could_win(voter)) continue;
        const std::tuple rank(voter.answer->may_lead, voter.answer->last, !voter.answer->is_amnesiac);
        if (best != nullptr && rank <= best_rank) continue;
        best = &voter;
        best_rank = rank;
        if (mutant("vote-for-lower-position")) break;
    }
    return best;
}

bool PreElection::should_campaign(const Outlet& out) {
    Voter& self = *std::ranges::find(voters_, state_.self, &Voter::node);
    self.answer = describe_self(state_, out);
    if (!state_.copy.is_at_rest() || !could_win(self)) return false;
    const bool is_best = best_candidate() == &self;
    const auto is_awaited = [&](const Voter& voter) { return !voter.answer && out.reaches(voter.node); };
    if (is_best && std::ranges::none_of(voters_, is_awaited)) return true;

    if (out.now_ms() < round_ends_ms_) {
        const int64_t soon_ms = out.now_ms() + kShortestRoundMs + static_cast<int64_t>(kRoundJitterMs);
        if (round_ends_ms_ > soon_ms) {
            round_ends_ms_ = soon_ms - static_cast<int64_t>(state_.rng.below(kRoundJitterMs));
        }
        return false;
    }
    return is_best || ++rounds_passed_up_ > (state_.may_lead ? kRoundsLeftToBetter : kRoundsLeftIfUnfit);
}

bool PreElection::advance(const Outlet& out) {
    if (should_campaign(out)) return true;
    if (out.now_ms() >= round_ends_ms_) begin_round(out);
    for (Voter& voter : voters_) {
        if (voter.is_asked || voter.node == state_.self || !out.reaches(voter.node)) continue;
        voter.is_asked = true;
        out.request(voter.node, describe_self(state_, out));
    }
    return false;
}

}  // namespace torc::consensus
