// The pre-vote of a voter that has no leader. It finds out, without raising any promise, whether this node
// could win and whether it is the best candidate. All voters rank the same answers alike, so usually exactly
// one of them campaigns, after one round trip and without a random wait.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "consensus/state/group_state.h"

namespace torc::consensus {

/// This node's own PreVote.
PreVote describe_self(const GroupState& state, const Outlet& out);

class PreElection {
  public:
    PreElection(GroupState& state, const Outlet& out);

    /// A request counts like an answer, and the caller answers it.
    void on_pre_vote(NodeId from, const PreVote& pre_vote);
    void on_link_lost(NodeId node);
    /// Asks the voters that are due. True if this node should campaign now.
    bool advance(const Outlet& out);

  private:
    struct Voter {
        NodeId node = 0;
        bool is_asked = false;
        std::optional<PreVote> answer;
    };

    void begin_round(const Outlet& out);
    bool should_campaign(const Outlet& out);
    bool could_win(const Voter& candidate) const;
    const Voter* best_candidate() const;

    GroupState& state_;
    std::vector<Voter> voters_;  // this node too, in the order of preference
    int64_t round_ends_ms_ = 0;
    unsigned rounds_ = 0;
    unsigned rounds_passed_up_ = 0;  // in which this node could have won, and waited for a better one
};

}  // namespace torc::consensus
