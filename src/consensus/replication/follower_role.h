// A voter's or learner's side of replication in one term: it queues the leader's entries and reports its
// state.
#pragma once

#include <cstdint>
#include <optional>

#include "consensus/state/group_state.h"

namespace torc::consensus {

class FollowerRole {
  public:
    /// For the promised term, whose leader has been heard from.
    FollowerRole(GroupState& state, const Outlet& out);

    const Term& term() const { return term_; }
    bool needs_transfer() const { return needs_transfer_; }

    void on_append(const Append& append);
    void on_transfer_order(const TransferOrder& order);
    void on_recovery_target(const RecoveryTarget& target);
    void on_transfer_finished();
    void on_tick(const Outlet& out);
    /// Sends at most one Report, and ends amnesia once the log has reached the leader's target.
    void flush(const Outlet& out);

  private:
    bool is_busy() const { return needs_transfer_ || !state_.copy.takes_entries(); }
    bool needs_target() const { return state_.promise.is_amnesiac && !recovery_target_; }

    GroupState& state_;
    const Term term_;
    /// Tells this object's requests from those of an earlier run or copy, whose answers may still arrive.
    const uint64_t nonce_;
    std::optional<uint64_t> recovery_target_;
    uint64_t confirmation_ = 0;
    uint64_t gap_attempt_ = 0;
    bool needs_transfer_ = false;
    bool reaches_majority_;
    bool is_report_due_ = true;
    Report reported_;
    int64_t reported_ms_ = 0;
};

}  // namespace torc::consensus
