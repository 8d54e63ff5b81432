// A candidate's bid for the term that it has just promised. Its own promise is synced while the voters sync
// theirs, so an election costs one sync.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "consensus/state/group_state.h"

namespace torc::consensus {

class Campaign {
  public:
    enum class Outcome : uint8_t { open, won, lost, timed_out };
    struct Ballot {
        NodeId node = 0;
        int64_t ask_at_ms = 0;
        std::optional<Vote> vote;
    };

    /// `timeouts` counts the preceding campaigns that timed out. Each doubles the time, for slow disks.
    Campaign(const GroupState& state, unsigned timeouts, const Outlet& out);

    const Term& term() const { return term_; }
    const std::vector<Ballot>& ballots() const { return ballots_; }

    void on_vote(NodeId from, const Vote& vote);
    /// Asks the voters that are due, and counts.
    Outcome advance(const Outlet& out);

  private:
    /// With `is_optimistic`, reachable voters that haven't voted count as in favour.
    bool is_elected(bool is_optimistic, const Outlet& out) const;

    const GroupState& state_;
    const Term term_;
    const int64_t ends_ms_;
    std::vector<Ballot> ballots_;  // this node's too
};

}  // namespace torc::consensus
