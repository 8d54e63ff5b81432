// Decides when a leader passes its role on, and to which voter: to the preferred owner once that has been in
// sync for a while, or to any voter in sync if this node may not lead. The leader admits no commands
// meanwhile.
#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "consensus/replication/replica_stream.h"
#include "consensus/state/group_state.h"

namespace torc::consensus {

class Handover {
  public:
    Handover(const GroupState& state, const Term& term) : state_(state), term_(term) {}

    bool is_under_way() const { return successor_ != 0; }

    /// Gives up an attempt with this successor. The node may have restarted, and then lacks the receipts.
    void on_link_lost(NodeId node);

    /// The next two calls require that the term's first entry, number `first`, is committed.
    void on_tick(std::span<const ReplicaStream> streams, uint64_t first, const Outlet& out);
    /// `is_drained`: no command is running or waits for a commit or a confirmation.
    void advance(std::span<const ReplicaStream> streams, uint64_t first, bool is_drained, const Outlet& out);

  private:
    bool could_succeed(const ReplicaStream& stream, uint64_t first) const;
    void begin(NodeId successor, const Outlet& out);

    const GroupState& state_;
    const Term term_;
    NodeId successor_ = 0;
    bool is_ordered_ = false;
    int64_t ends_ms_ = 0;  // of the latest attempt; INT64_MIN if a lost link has ended it
    unsigned failures_ = 0;
    std::optional<int64_t> preferred_ready_since_ms_;
};

}  // namespace torc::consensus
