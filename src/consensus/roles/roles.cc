#include "consensus/roles/roles.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace torc::consensus {

Leadership Roles::leadership() const {
    if (leader_) return {leader_->term(), leader_->is_serving(), false};
    const Term term = watch_.leader();
    return {term, false,
            is_voter_ && term.node != 0 && term == state_.promise.term && state_.quorum.decides_in_pairs()};
}

GroupStatus::Role Roles::role() const {
    using Role = GroupStatus::Role;
    if (leader_) return Role::leader;
    if (campaign_) return Role::candidate;
    if (is_voter_) return Role::follower;
    return is_replica_ ? Role::learner : Role::none;
}

bool Roles::is_active() const {
    return state_.quorum.epoch() != 0 && state_.quorum.epoch() >= state_.promise.term.epoch;
}

Term Roles::own_term() const {
    return leader_ || campaign_ ? state_.promise.term : Term{};
}

void Roles::end_roles() {
    pre_election_.reset();
    campaign_.reset();
    leader_.reset();
    follower_.reset();
    state_.copy.drop_queue();
}

void Roles::begin_epoch() {
    end_roles();
    watch_ = {};
    resigned_ = {};
    is_vote_due_ = false;
    is_voter_ = state_.quorum.is_voter(state_.self);
    is_replica_ = state_.quorum.is_replica(state_.self);
    highest_round_ = campaign_timeouts_ = 0;
    note_promise(state_.promise.term);
}

void Roles::resign() {
    if (leader_ || campaign_) resigned_ = own_term();
    // Without trust this node asks around, which makes the leader send the Append that begins a new
    // FollowerRole.
    watch_.on_link_lost(state_.promise.term.node);
    end_roles();
}

void Roles::promise(const Term& term) {
    TORC_CHECK(term > state_.promise.term);  // Invariant 21: promises only rise
    end_roles();
    state_.promise.term = term;
    is_vote_due_ = false;
    note_promise(term);
}

bool Roles::accept_term(const Term& term, const Outlet& out) {
    if (term < state_.promise.term) {
        out.reply(term.node, Refusal{state_.promise.term});
        return false;
    }
    if (term > state_.promise.term) promise(term);
    return true;
}

void Roles::note_promise(const Term& term) {
    if (term.epoch != state_.quorum.epoch()) return;
    highest_round_ = std::max(highest_round_, term.round);
    // The other node can never follow this term, even if its own candidate has died.
    if ((leader_ || campaign_) && term > own_term()) resign();
}

void Roles::deny_leading(NodeId to, const Term& term, const Outlet& out) {
    if (term.node != state_.self || term == own_term()) return;
    highest_round_ = std::max(highest_round_, term.round);
    out.reply(to, Resignation{term});
}

// ---- messages

bool Roles::receive(NodeId from, const Message& message, const Outlet& out) {
    return std::visit(
        [&]<class M>(const M& m) {
            if constexpr (std::same_as<M, Vote> || std::same_as<M, Report> ||
                          std::same_as<M, LeaderLeaseGrant>) {
                if (m.term.node != state_.self) return false;
            } else if constexpr (requires { m.term; } && !std::same_as<M, Inquiry>) {
                if (m.term.node != from || !state_.quorum.is_voter(from)) return false;
            }
            if (is_active()) handle(from, m, out);
            return true;
        },
        message);
}

void Roles::handle(NodeId from, const PreVote& pre_vote, const Outlet& out) {
    if (!is_voter_ || !state_.quorum.is_voter(from)) return;
    note_promise(pre_vote.promised);
    if (pre_vote.is_willing) watch_.on_resigned(from, pre_vote.promised);
    watch_.check_reachability(out);
    if (leader_ && !leader_->can_go_on(out)) resign();
    if (leader_ && !pre_vote.is_answer) leader_->inform(from);
    if (lacks_leader()) {
        if (!pre_election_) pre_election_.emplace(state_, out);
        pre_election_->on_pre_vote(from, pre_vote);
    }
    if (pre_vote.is_answer) return;
    PreVote answer = describe_self(state_, out);
    answer.is_answer = true;
    answer.is_willing = lacks_leader();
    out.reply(from, answer);
}

void Roles::handle(NodeId, const VoteRequest& request, const Outlet& out) {
    if (!is_voter_ || !accept_term(request.term, out)) return;
    watch_.on_candidate(request.term, out);
    is_vote_due_ = true;
}

void Roles::handle(NodeId from, const Vote& vote, const Outlet& out) {
    if (campaign_) campaign_->on_vote(from, vote);
    deny_leading(from, vote.term, out);
}

void Roles::handle(NodeId from, const Refusal& refusal, const Outlet&) {
    if (state_.quorum.is_replica(from)) note_promise(refusal.promised);
}

void Roles::handle(NodeId, const Append& append, const Outlet& out) {
    if (is_replica_) {
        if (!accept_term(append.term, out)) return;
        if (!follower_) follower_.emplace(state_, out);
        follower_->on_append(append);
    }
    watch_.on_leader(append.term, out);
    state_.learn_committed(append.term, append.committed);
    campaign_timeouts_ = 0;
}

void Roles::handle(NodeId from, const Report& report, const Outlet& out) {
    if (leader_ && report.term == leader_->term()) return leader_->on_report(from, report, out);
    deny_leading(from, report.term, out);
}

void Roles::handle(NodeId, const TransferOrder& order, const Outlet&) {
    if (follower_ && follower_->term() == order.term) follower_->on_transfer_order(order);
}

void Roles::handle(NodeId, const RecoveryTarget& target, const Outlet&) {
    if (follower_ && follower_->term() == target.term) follower_->on_recovery_target(target);
}

void Roles::handle(NodeId from, const Inquiry& inquiry, const Outlet& out) {
    deny_leading(from, inquiry.term, out);
    if (!leader_) return;
    // The preferred owner's Report that it may lead, or no longer may, can have been lost.
    const bool is_preferred = from == state_.quorum.voters().front();
    if (is_preferred || inquiry.term != leader_->term() || inquiry.committed != state_.committed) {
        leader_->inform(from);
    }
}

void Roles::handle(NodeId from, const Resignation& resignation, const Outlet&) {
    watch_.on_resigned(from, resignation.term);
}

void Roles::handle(NodeId, const CampaignOrder& order, const Outlet& out) {
    if (!follower_ || follower_->term() != order.term || follower_->needs_transfer()) return;
    if (is_voter_ && state_.may_lead && state_.copy.is_at_rest() && state_.copy.last().term == order.term) {
        begin_campaign(out);
    }
}

void Roles::handle(NodeId from, const LeaderLeaseRequest& request, const Outlet& out) {
    if (!follower_ || follower_->term() != request.term || !state_.is_promise_stored()) return;
    state_.no_vote_before_ms = out.now_ms() + Group::kLeaseMs;
    out.reply(from, LeaderLeaseGrant{request.term, request.ends_ms});
}

void Roles::handle(NodeId from, const LeaderLeaseGrant& grant, const Outlet&) {
    if (leader_) leader_->lease().on_grant(from, grant);
}

// ---- progress

void Roles::on_link_lost(NodeId node, const Outlet& out) {
    watch_.on_link_lost(node);
    if (pre_election_) pre_election_->on_link_lost(node);
    if (!leader_) return;
    leader_->on_link_lost(node);
    if (!leader_->can_go_on(out)) resign();
}

void Roles::on_tick(const Outlet& out) {
    watch_.check_reachability(out);
    if (leader_ && !leader_->can_go_on(out)) resign();
    if (leader_) leader_->on_tick(out);
    if (follower_) follower_->on_tick(out);
}

void Roles::begin_campaign(const Outlet& out) {
    promise({state_.quorum.epoch(), highest_round_ + 1, state_.self});
    watch_ = {};
    campaign_.emplace(state_, campaign_timeouts_, out);
}

void Roles::advance_campaign(const Outlet& out) {
    if (!campaign_) return;
    switch (campaign_->advance(out)) {
        case Campaign::Outcome::open:
            return;
        case Campaign::Outcome::won:
            // Invariant 21: a leader is a voter that has synced its term, and promised no later one.
            TORC_CHECK(is_voter_ && state_.is_promise_stored() && campaign_->term() == state_.promise.term);
            leader_.emplace(state_, *campaign_, out);
            campaign_.reset();
            campaign_timeouts_ = 0;
            ++elections_won_;
            return;
        case Campaign::Outcome::timed_out:
            ++campaign_timeouts_;
            [[fallthrough]];
        case Campaign::Outcome::lost:
            campaign_.reset();  // the voters learn it from the next PreVote
            return;
    }
}

void Roles::announce_resignation(const Outlet& out) {
    const Resignation resignation{std::exchange(resigned_, {})};
    for (const auto* nodes : {&state_.quorum.replicas(), &state_.quorum.members().others}) {
        for (const NodeId node : *nodes) {
            if (node != state_.self && out.reaches(node)) out.request(node, resignation);
        }
    }
}

void Roles::flush(const Outlet& out) {
    if (is_active()) {
        if (resigned_.node != 0) announce_resignation(out);
        if (is_vote_due_ && state_.can_vote(out.now_ms())) {
            is_vote_due_ = false;
            const Promise& promised = state_.promise;
            out.reply(promised.term.node, Vote{promised.term, state_.copy.last(), promised.is_amnesiac});
        }
        advance_campaign(out);
        if (lacks_leader()) {
            if (!pre_election_) pre_election_.emplace(state_, out);
            if (pre_election_->advance(out)) begin_campaign(out);
            advance_campaign(out);
        } else {
            pre_election_.reset();
        }
        if (follower_) follower_->flush(out);
        if (leader_) {
            leader_->flush(out);
        } else {
            watch_.inquire(state_, out);
        }
    }
    if (requested_ != state_.promise) out.store(requested_ = state_.promise);
}

}  // namespace torc::consensus
