// Moves a node between the roles of a group, and passes each message to the role that it concerns.
//
// A voter that trusts no leader (LeaderWatch) runs a PreElection, then a Campaign, and then leads. A higher
// term or a ring step ends every role. A FollowerRole lasts as long as its term is the promised one, even
// while a PreElection runs beside it.
#pragma once

#include <cstdint>
#include <optional>

#include "consensus/election/campaign.h"
#include "consensus/election/leader_watch.h"
#include "consensus/election/pre_election.h"
#include "consensus/replication/follower_role.h"
#include "consensus/replication/leader_role.h"
#include "consensus/state/group_state.h"

namespace torc::consensus {

class Roles {
  public:
    explicit Roles(GroupState& state) : state_(state), requested_(state.promise) {}

    LeaderRole* leader() { return leader_ ? &*leader_ : nullptr; }
    FollowerRole* follower() { return follower_ ? &*follower_ : nullptr; }
    Leadership leadership() const;
    GroupStatus::Role role() const;
    uint64_t elections_won() const { return elections_won_; }

    /// After the state's quorum has changed.
    void begin_epoch();
    /// Stops leading, campaigning and following, because the copy is no longer what these roles took it for.
    void resign();
    /// False if the sender had no right to the message.
    bool receive(NodeId from, const Message& message, const Outlet& out);
    void on_link_lost(NodeId node, const Outlet& out);
    void on_tick(const Outlet& out);
    void flush(const Outlet& out);

  private:
    /// False also while this node's ring is older than its promise.
    bool is_active() const;
    bool lacks_leader() const { return is_voter_ && !leader_ && !campaign_ && !watch_.is_trusting(); }
    Term own_term() const;
    void end_roles();
    void promise(const Term& term);
    /// Promises the term of a request, or refuses it.
    bool accept_term(const Term& term, const Outlet& out);
    /// Another node has promised this term.
    void note_promise(const Term& term);
    void deny_leading(NodeId to, const Term& term, const Outlet& out);
    void begin_campaign(const Outlet& out);
    void advance_campaign(const Outlet& out);
    void announce_resignation(const Outlet& out);

    void handle(NodeId from, const PreVote& pre_vote, const Outlet& out);
    void handle(NodeId from, const VoteRequest& request, const Outlet& out);
    void handle(NodeId from, const Vote& vote, const Outlet& out);
    void handle(NodeId from, const Refusal& refusal, const Outlet& out);
    void handle(NodeId from, const Append& append, const Outlet& out);
    void handle(NodeId from, const Report& report, const Outlet& out);
    void handle(NodeId from, const TransferOrder& order, const Outlet& out);
    void handle(NodeId from, const RecoveryTarget& target, const Outlet& out);
    void handle(NodeId from, const Inquiry& inquiry, const Outlet& out);
    void handle(NodeId from, const Resignation& resignation, const Outlet& out);
    void handle(NodeId from, const CampaignOrder& order, const Outlet& out);
    void handle(NodeId from, const LeaderLeaseRequest& request, const Outlet& out);
    void handle(NodeId from, const LeaderLeaseGrant& grant, const Outlet& out);

    GroupState& state_;
    LeaderWatch watch_;
    std::optional<PreElection> pre_election_;
    std::optional<Campaign> campaign_;
    std::optional<LeaderRole> leader_;
    std::optional<FollowerRole> follower_;
    Promise requested_;           // the last one given to the host
    Term resigned_;               // not zero: the members have yet to be told
    uint64_t highest_round_ = 0;  // seen in this epoch
    uint64_t elections_won_ = 0;
    unsigned campaign_timeouts_ = 0;
    bool is_voter_ = false, is_replica_ = false;
    bool is_vote_due_ = false;  // for the promised term
};

}  // namespace torc::consensus
