// The leader's role in one term: it replicates entries, counts what is committed, and keeps all members
// informed.
#pragma once

#include <cstdint>
#include <vector>

#include "consensus/election/campaign.h"
#include "consensus/replication/handover.h"
#include "consensus/replication/leader_lease.h"
#include "consensus/replication/read_index.h"
#include "consensus/replication/replica_stream.h"
#include "consensus/state/group_state.h"

namespace torc::consensus {

class LeaderRole {
  public:
    LeaderRole(GroupState& state, const Campaign& won, const Outlet& out);

    const Term& term() const { return term_; }
    Position first_position() const { return {term_, first_}; }
    bool has_first_entry() const { return state_.copy.last().number >= first_; }
    bool is_serving() const { return has_committed() && !handover_.is_under_way(); }
    bool is_congested() const;
    ReadIndex& read_index() { return read_index_; }
    const ReadIndex& read_index() const { return read_index_; }
    LeaderLease& lease() { return lease_; }
    std::vector<GroupStatus::Follower> followers() const;
    /// No reachable replica still needs the entries up to this number.
    uint64_t unneeded() const;
    bool has_follower_before(uint64_t number) const;
    /// False if it has lost its majority, or can't log its first entry.
    bool can_go_on(const Outlet& out) const;

    void on_report(NodeId from, const Report& report, const Outlet& out);
    /// The node doesn't know this term or the commit number.
    void inform(NodeId node);
    void on_link_lost(NodeId node);
    void on_tick(const Outlet& out);
    void flush(const Outlet& out);

  private:
    /// A member without a copy.
    struct Observer {
        NodeId node = 0;
        uint64_t told_committed = 0;
        bool is_informed = false;
    };

    bool has_committed() const { return state_.committed >= first_; }
    ReplicaStream* find(NodeId node);
    const ReplicaStream* find(NodeId node) const;
    Append header() const;
    void count_acknowledgements(const Outlet& out);
    void announce_committed(const Outlet& out);
    void inform_observers(const Outlet& out);

    GroupState& state_;
    const Term term_;
    const uint64_t first_;  // number of the term's first entry
    const int64_t elected_ms_;
    std::vector<ReplicaStream> streams_;  // in the order of preference
    std::vector<Observer> observers_;
    ReadIndex read_index_;
    LeaderLease lease_;
    Handover handover_;
    uint64_t committed_offset_;  // in the backlog
    int64_t announced_ms_;
    bool has_uninformed_ = true;
};

}  // namespace torc::consensus
