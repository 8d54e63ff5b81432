// Tracks which other node leads or campaigns, and whether to trust it. There are no heartbeats: trust ends
// when the node becomes unreachable, its link is lost, or it resigns. A rare Inquiry repairs a lost
// resignation.
#pragma once

#include <cstdint>

#include "consensus/state/group_state.h"

namespace torc::consensus {

class LeaderWatch {
  public:
    /// Zero unless a trusted node is known to have won.
    Term leader() const { return trust_ == Trust::leader ? term_ : Term{}; }
    /// True while this node supports no other candidate.
    bool is_trusting() const { return trust_ != Trust::none; }

    void on_candidate(const Term& term, const Outlet& out);
    void on_leader(const Term& term, const Outlet& out);
    /// The node has given up its terms up to this one.
    void on_resigned(NodeId node, const Term& term);
    void on_link_lost(NodeId node);
    void check_reachability(const Outlet& out);
    /// Sends an Inquiry if one is due: to the trusted node, or from a non-voter without a leader to all
    /// voters.
    void inquire(const GroupState& state, const Outlet& out);

  private:
    enum class Trust : uint8_t { none, candidate, leader };
    void distrust();

    Term term_;
    Trust trust_ = Trust::none;
    int64_t inquire_at_ms_ = INT64_MIN;
    unsigned searches_ = 0;
};

}  // namespace torc::consensus
