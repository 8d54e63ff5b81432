#include "consensus/election/campaign.h"

#include <algorithm>

#include "base/mutant.h"

namespace torc::consensus {
namespace {

constexpr int64_t kVoteRequestIntervalMs = 150;
constexpr int64_t kCampaignTimeoutMs = 1000;
constexpr unsigned kCampaignDoublings = 4;

}  // namespace

Campaign::Campaign(const GroupState& state, unsigned timeouts, const Outlet& out)
    : state_(state),
      term_(state.promise.term),
      ends_ms_(out.now_ms() + (kCampaignTimeoutMs << std::min(timeouts, kCampaignDoublings))) {
    for (const NodeId node : state.quorum.voters()) ballots_.push_back({node, out.now_ms(), std::nullopt});
}

void Campaign::on_vote(NodeId from, const Vote& vote) {
    const auto ballot = std::ranges::find(ballots_, from, &Ballot::node);
    if (vote.term == term_ && ballot != ballots_.end()) ballot->vote = vote;
}

bool Campaign::is_elected(bool is_optimistic, const Outlet& out) const {
    const auto vote_of = [&](NodeId node) -> const std::optional<Vote>& {
        return std::ranges::find(ballots_, node, &Ballot::node)->vote;
    };
    const Vote candidate{term_, state_.copy.last(), state_.promise.is_amnesiac};
    return state_.quorum.elects(
        [&](NodeId node) {
            const auto& vote = vote_of(node);
            if (vote && mutant("vote-for-lower-position")) return true;
            return vote ? state_.quorum.may_vote_for(candidate, node, *vote)
                        : is_optimistic && out.reaches(node);
        },
        [&](NodeId node) {
            const auto& vote = vote_of(node);
            return vote && vote->is_amnesiac;
        });
}

Campaign::Outcome Campaign::advance(const Outlet& out) {
    if (state_.can_vote(out.now_ms())) {
        on_vote(state_.self, {term_, state_.copy.last(), state_.promise.is_amnesiac});
        if (is_elected(false, out)) return Outcome::won;
    }
    if (!is_elected(true, out)) return Outcome::lost;
    if (out.now_ms() >= ends_ms_) return Outcome::timed_out;
    for (Ballot& ballot : ballots_) {
        if (ballot.vote || ballot.node == state_.self) continue;
        if (out.now_ms() < ballot.ask_at_ms || !out.reaches(ballot.node)) continue;
        ballot.ask_at_ms = out.now_ms() + kVoteRequestIntervalMs;
        out.request(ballot.node, VoteRequest{term_});
    }
    return Outcome::open;
}

}  // namespace torc::consensus
