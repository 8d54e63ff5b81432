#include "consensus/group.h"

#include <algorithm>
#include <utility>

#include "base/bytes/byte_reader.h"
#include "base/check.h"
#include "consensus/roles/roles.h"
#include "consensus/state/group_state.h"

namespace torc {

using consensus::LocalCopy;
using consensus::Outlet;

namespace {

/// Longer than an origin resends a command, so that its receipt is still there.
constexpr int64_t kBacklogAgeMs = 15'000;
/// A node ranks low for this long after it has lost its backlog. The commands that were in flight are usually
/// answered by then, even if the others have to elect a new leader first.
constexpr int64_t kRanksLowMs = 1000;

}  // namespace

struct Group::Impl {
    Impl(GroupId id, NodeId self, const Promise& promise, const Position& last, uint64_t random_seed)
        : state(id, self, promise, last, random_seed), roles(state) {
        state.promise.term = std::max(promise.term, last.term);
    }

    void discard_copy(LocalCopy::Discard reason) {
        roles.resign();
        state.copy.discard = std::max(state.copy.discard, reason);
        finish_discard();
    }

    /// Called whenever work on the copy ends.
    void finish_discard() {
        LocalCopy& copy = state.copy;
        if (copy.discard == LocalCopy::Discard::no) return;
        if (copy.changes != 0 || copy.applying || copy.transfer != LocalCopy::Transfer::none) return;
        if (copy.discard != LocalCopy::Discard::outdated) {
            ++state.promise.generation;
            state.promise.is_amnesiac = copy.discard == LocalCopy::Discard::damaged;
        }
        copy.discard = LocalCopy::Discard::no;
        copy.move_to({});
        roles.resign();
    }

    /// Forgets what belongs to an earlier use of the group.
    void void_before(uint64_t epoch, bool has_prepared) {
        // This node has acknowledged no entry yet, but a restart may have taken the keys from before the
        // group.
        if (state.promise.term.epoch < epoch)
            state.promise.is_amnesiac = !has_prepared && state.quorum.is_owner(state.self);
        if (state.committed_term.epoch < epoch) state.committed = 0;
        if (state.copy.last().term.epoch < epoch) discard_copy(LocalCopy::Discard::outdated);
    }

    void leave() {
        if (state.copy.last() != Position{} || !state.copy.is_at_rest()) {
            discard_copy(LocalCopy::Discard::not_owned);
        } else {
            state.promise.is_amnesiac = false;
        }
    }

    consensus::GroupState state;
    consensus::Roles roles;
    uint64_t since_epoch = 0;
    Lsn durable = 0;
    bool has_had_members = false;
};

Group::Group(GroupId id, NodeId self, const Promise& promise, const Position& last, uint64_t random_seed)
    : impl_(std::make_unique<Impl>(id, self, promise, last, random_seed)) {}

Group::~Group() = default;

Leadership Group::leadership() const {
    return impl_->roles.leadership();
}

GroupStatus Group::status() const {
    const consensus::GroupState& state = impl_->state;
    consensus::Roles& roles = impl_->roles;
    GroupStatus status;
    status.role = roles.role();
    status.term = leadership().term;
    status.last = last();
    status.committed = state.committed;
    status.is_amnesiac = state.promise.is_amnesiac || state.copy.discard == LocalCopy::Discard::damaged;
    status.is_transferring = state.copy.transfer != LocalCopy::Transfer::none ||
                             (roles.follower() != nullptr && roles.follower()->needs_transfer());
    if (roles.leader() != nullptr) status.followers = roles.leader()->followers();
    status.elections_won = roles.elections_won();
    status.backlog_bytes = state.copy.backlog.bytes();
    return status;
}

Position Group::last() const {
    return impl_->state.copy.last();
}

bool Group::has_follower_before(uint64_t number) const {
    const consensus::LeaderRole* const leader = impl_->roles.leader();
    return leader != nullptr && leader->has_follower_before(number);
}

size_t Group::backlog_bytes() const {
    return impl_->state.copy.backlog.bytes();
}

uint32_t Group::generation() const {
    return impl_->state.promise.generation;
}

uint64_t Group::committed() const {
    return impl_->state.committed;
}

// ---- commands on the leader

bool Group::begin_change(const Term& term) {
    const consensus::LeaderRole* const leader = impl_->roles.leader();
    if (leader == nullptr || !leader->is_serving() || leader->term() != term) return false;
    ++impl_->state.copy.changes;
    return true;
}

Position Group::next_position() const {
    const Position& last = impl_->state.copy.last();
    return {last.term, last.number + 1};
}

void Group::append(std::initializer_list<std::string_view> parts, Lsn lsn) {
    LocalCopy& copy = impl_->state.copy;
    TORC_CHECK(copy.changes != 0);  // Invariant 21: only a command that the leader admitted makes an entry
    copy.append(next_position().term, parts, lsn);
}

void Group::end_change() {
    TORC_CHECK(impl_->state.copy.changes != 0);
    --impl_->state.copy.changes;
    impl_->finish_discard();
}

uint64_t Group::want_confirmation() {
    consensus::LeaderRole* const leader = impl_->roles.leader();
    return leader != nullptr ? leader->read_index().want() : UINT64_MAX;
}

Group::LeaseUse Group::use_lease(int64_t now_ms) {
    consensus::LeaderRole* const leader = impl_->roles.leader();
    return leader != nullptr ? leader->lease().use(now_ms) : LeaseUse{};
}

uint64_t Group::confirmed() const {
    const consensus::LeaderRole* const leader = impl_->roles.leader();
    return leader != nullptr ? leader->read_index().confirmed() : 0;
}

bool Group::is_congested() const {
    const consensus::LeaderRole* const leader = impl_->roles.leader();
    return leader != nullptr && leader->is_congested();
}

bool Group::read_backlog(uint64_t after, const VisitEntry& visit) const {
    const consensus::Backlog& backlog = impl_->state.copy.backlog;
    if (after < backlog.start().number) return false;
    while (after < backlog.last().number) {
        const consensus::Backlog::Run run = backlog.run_from(after + 1);
        for (ByteReader from(run.bytes); !from.at_end();) {
            if (!visit({{run.term, ++after}, from.text()})) return true;
        }
    }
    return true;
}

// ---- entries that this node has to log

std::optional<Group::Entry> Group::begin_apply() {
    LocalCopy& copy = impl_->state.copy;
    if (!copy.is_at_rest() || !impl_->state.is_promise_stored()) return std::nullopt;
    if (const consensus::LeaderRole* const leader = impl_->roles.leader()) {
        if (!leader->has_first_entry()) copy.applying = Entry{leader->first_position(), {}};
    } else if (!copy.queue.empty()) {
        copy.applying = copy.queue.front();
        copy.is_applying_queue = true;
    }
    return copy.applying;
}

void Group::peek(std::vector<Entry>& into, size_t max_count) const {
    if (impl_->state.copy.is_applying_queue) impl_->state.copy.queue.peek(into, max_count);
}

void Group::finish_apply(Lsn lsn) {
    LocalCopy& copy = impl_->state.copy;
    // Invariant 21: a copy skips no entry.
    TORC_CHECK(copy.applying && copy.applying->position.number == copy.last().number + 1);
    copy.append(copy.applying->position.term, {copy.applying->payload}, lsn);
    if (copy.is_applying_queue) copy.queue.pop();
    cancel_apply();
}

void Group::cancel_apply() {
    impl_->state.copy.applying.reset();
    impl_->state.copy.is_applying_queue = false;
    impl_->finish_discard();
}

// ---- state transfer

std::optional<Term> Group::wanted_transfer() const {
    const consensus::FollowerRole* const follower = impl_->roles.follower();
    if (follower == nullptr || !follower->needs_transfer()) return std::nullopt;
    if (!impl_->state.is_promise_stored() || !impl_->state.copy.has_firm_position()) return std::nullopt;
    return follower->term();
}

bool Group::begin_seal(const Term& term) {
    if (wanted_transfer() != term) return false;
    LocalCopy& copy = impl_->state.copy;
    copy.transfer = std::max(copy.transfer, LocalCopy::Transfer::sealing);
    return true;
}

void Group::sealed(const Position& position) {
    LocalCopy& copy = impl_->state.copy;
    TORC_CHECK(copy.changes == 0 && !copy.applying);
    if (copy.transfer == LocalCopy::Transfer::none) impl_->roles.resign();
    copy.transfer = LocalCopy::Transfer::sealed;
    copy.move_to(position);
    impl_->state.ranks_low_until_ms = INT64_MAX;  // on_tick() sets the time once the transfer has ended
    if (position.term.epoch < impl_->since_epoch) impl_->discard_copy(LocalCopy::Discard::outdated);
}

void Group::finish_transfer(Lsn lsn) {
    LocalCopy& copy = impl_->state.copy;
    if (copy.transfer == LocalCopy::Transfer::sealed) {
        copy.log.note(copy.last().number, lsn);
        if (consensus::FollowerRole* const follower = impl_->roles.follower())
            follower->on_transfer_finished();
    }
    copy.transfer = LocalCopy::Transfer::none;
    impl_->finish_discard();
}

void Group::give_up_copy() {
    impl_->discard_copy(LocalCopy::Discard::damaged);
}

// ---- the driver

void Group::set_members(const GroupMembers& members, GroupHost& host, int64_t now_ms) {
    consensus::GroupState& state = impl_->state;
    if (members.epoch == state.quorum.epoch()) return;
    if (!std::exchange(impl_->has_had_members, true) && state.stored.term != Term{}) {
        state.no_vote_before_ms = now_ms + kLeaseMs;  // the node's previous process may have granted a lease
        state.ranks_low_until_ms = now_ms + kRanksLowMs;
    }
    state.quorum = consensus::GroupQuorum(members.epoch != 0 ? members : GroupMembers{});
    impl_->roles.begin_epoch();
    if (members.epoch != 0) {
        if (members.since_epoch > impl_->since_epoch)
            impl_->void_before(members.since_epoch, members.has_prepared);
        impl_->since_epoch = members.since_epoch;
        if (!state.quorum.is_replica(state.self)) impl_->leave();
    }
    flush(impl_->durable, host, now_ms);
}

bool Group::receive(NodeId from, std::string_view message, GroupHost& host, int64_t now_ms) {
    const std::optional<consensus::Envelope> envelope = consensus::decode_message(message);
    if (!envelope || from == impl_->state.self) return false;
    if (envelope->epoch != impl_->state.quorum.epoch()) return true;
    return impl_->roles.receive(from, envelope->message, Outlet(impl_->state, host, now_ms));
}

void Group::on_promise_stored(const Promise& promise, GroupHost& host, int64_t now_ms) {
    impl_->state.stored = promise;
    flush(impl_->durable, host, now_ms);
}

void Group::on_link_lost(NodeId node, GroupHost& host, int64_t now_ms) {
    impl_->roles.on_link_lost(node, Outlet(impl_->state, host, now_ms));
    flush(impl_->durable, host, now_ms);
}

void Group::set_may_lead(bool may_lead) {
    impl_->state.may_lead = may_lead;
}

void Group::flush(Lsn durable, GroupHost& host, int64_t now_ms) {
    impl_->durable = durable;
    impl_->state.copy.log.advance(durable);
    impl_->roles.flush(Outlet(impl_->state, host, now_ms));
}

bool Group::waits_for_log() const {
    return impl_->state.copy.log.is_waiting();
}

void Group::on_tick(const BacklogLimits& limits, GroupHost& host, int64_t now_ms) {
    consensus::GroupState& state = impl_->state;
    if (state.copy.transfer == LocalCopy::Transfer::none)
        state.ranks_low_until_ms = std::min(state.ranks_low_until_ms, now_ms + kRanksLowMs);
    impl_->roles.on_tick(Outlet(state, host, now_ms));
    flush(impl_->durable, host, now_ms);
    const consensus::LeaderRole* const leader = impl_->roles.leader();
    // A group that is out of use will commit nothing more.
    const uint64_t committed = state.quorum.epoch() != 0 ? state.committed : UINT64_MAX;
    state.copy.backlog.trim({.committed = committed,
                             .bytes = limits.bytes,
                             .unneeded = leader != nullptr ? leader->unneeded() : committed,
                             .age_ms = now_ms - std::max(now_ms - kBacklogAgeMs, limits.horizon_ms)},
                            now_ms);
    if (!state.copy.applying) state.copy.queue.release_memory();
}

}  // namespace torc
