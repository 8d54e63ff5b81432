#include "consensus/replication/leader_role.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/mutant.h"

namespace torc::consensus {
namespace {

constexpr uint64_t kCongestionBytes = uint64_t{16} << 20;
constexpr int64_t kNoticeIntervalMs = 250;
constexpr int64_t kFirstEntryTimeoutMs = 500;

}  // namespace

LeaderRole::LeaderRole(GroupState& state, const Campaign& won, const Outlet& out)
    : state_(state),
      term_(won.term()),
      first_(state.copy.last().number + 1),
      elected_ms_(out.now_ms()),
      read_index_(state),
      lease_(state, term_),
      handover_(state, term_),
      committed_offset_(state.copy.backlog.end_offset()),
      announced_ms_(out.now_ms()) {
    state.committed = std::min(state.committed, first_ - 1);
    for (const NodeId node : state.quorum.replicas()) {
        if (node != state.self) streams_.emplace_back(node, out.now_ms());
    }
    for (const NodeId node : state.quorum.members().others) {
        if (!state.quorum.is_replica(node)) observers_.emplace_back().node = node;
    }
    for (const Campaign::Ballot& ballot : won.ballots()) {
        ReplicaStream* const stream = find(ballot.node);
        if (stream == nullptr || !ballot.vote || !state.copy.backlog.continues(ballot.vote->last)) continue;
        stream->resume(ballot.vote->last, 0, state.copy.backlog);
    }
}

const ReplicaStream* LeaderRole::find(NodeId node) const {
    const auto stream = std::ranges::find(streams_, node, &ReplicaStream::node);
    return stream != streams_.end() ? &*stream : nullptr;
}

ReplicaStream* LeaderRole::find(NodeId node) {
    return const_cast<ReplicaStream*>(std::as_const(*this).find(node));
}

bool LeaderRole::is_congested() const {
    return state_.copy.backlog.end_offset() - committed_offset_ > kCongestionBytes;
}

std::vector<GroupStatus::Follower> LeaderRole::followers() const {
    std::vector<GroupStatus::Follower> followers;
    followers.reserve(streams_.size());
    for (const ReplicaStream& stream : streams_) {
        followers.push_back({stream.node(), state_.copy.last().number - stream.acknowledged(),
                             stream.is_streaming() && stream.acknowledged() >= first_});
    }
    return followers;
}

uint64_t LeaderRole::unneeded() const {
    uint64_t number = state_.committed;
    for (const ReplicaStream& stream : streams_) {
        if (stream.is_streaming() || stream.is_busy()) number = std::min(number, stream.acknowledged());
    }
    return number;
}

bool LeaderRole::has_follower_before(uint64_t number) const {
    return std::ranges::any_of(
        streams_, [number](const ReplicaStream& stream) { return stream.acknowledged() < number; });
}

bool LeaderRole::can_go_on(const Outlet& out) const {
    if (!state_.may_lead && !has_first_entry() && out.now_ms() - elected_ms_ >= kFirstEntryTimeoutMs) {
        return false;
    }
    return state_.quorum.has_majority([&](NodeId node) {
        const ReplicaStream* const stream = find(node);
        return stream == nullptr || (out.reaches(node) && !stream->is_silent());
    });
}

void LeaderRole::on_report(NodeId from, const Report& report, const Outlet& out) {
    ReplicaStream* const stream = find(from);
    if (stream == nullptr || !has_first_entry()) return;
    read_index_.on_answer(from, report.confirmation);
    stream->on_report(report, state_.copy.backlog, out);
    if (report.nonce != 0) out.request(from, RecoveryTarget{term_, report.nonce, state_.copy.last().number});
}

void LeaderRole::inform(NodeId node) {
    if (ReplicaStream* const stream = find(node)) return stream->probe();
    // A drained node is no member any more, but still forwards its clients' commands.
    const auto found = std::ranges::find(observers_, node, &Observer::node);
    Observer& observer = found != observers_.end() ? *found : observers_.emplace_back();
    observer.node = node;
    observer.is_informed = false;
    has_uninformed_ = true;
}

void LeaderRole::on_link_lost(NodeId node) {
    if (ReplicaStream* const stream = find(node)) stream->on_link_lost();
    read_index_.on_link_lost(node);
    handover_.on_link_lost(node);
    inform(node);
}

Append LeaderRole::header() const {
    Append append;
    append.term = append.entry_term = term_;
    append.committed = has_committed() ? state_.committed : 0;
    append.confirmation = read_index_.round();
    return append;
}

void LeaderRole::announce_committed(const Outlet& out) {
    announced_ms_ = out.now_ms();
    for (ReplicaStream& stream : streams_) stream.notify();
    for (Observer& observer : observers_) {
        if (observer.told_committed != state_.committed) observer.is_informed = false;
        has_uninformed_ = has_uninformed_ || !observer.is_informed;
    }
}

void LeaderRole::inform_observers(const Outlet& out) {
    if (!std::exchange(has_uninformed_, false)) return;
    const Append notice = header();
    for (Observer& observer : observers_) {
        if (observer.is_informed || !out.reaches(observer.node)) continue;
        observer = {observer.node, notice.committed, true};
        out.request(observer.node, notice);
    }
}

void LeaderRole::count_acknowledgements(const Outlet& out) {
    if (state_.committed == state_.copy.last().number) return;
    const uint64_t reached = state_.quorum.reached_by_majority([&](NodeId node) {
        const ReplicaStream* const stream = find(node);
        if (has_committed() && mutant("commit-without-majority")) return state_.copy.log.logged();
        return stream != nullptr ? stream->acknowledged() : state_.copy.log.logged();
    });
    // A majority doesn't protect an inherited entry until one of this term lies on top (Raft, section 5.4.2).
    if (reached < first_ || reached <= state_.committed) return;
    const bool is_first = !has_committed();
    state_.learn_committed(term_, reached);
    committed_offset_ = state_.copy.backlog.offset_after(reached);
    if (!is_first) return;
    // Invariant 21: a leader serves only after it has committed an entry of its own term.
    TORC_CHECK(state_.copy.backlog.position_at(reached).term == term_);
    announce_committed(out);
}

void LeaderRole::on_tick(const Outlet& out) {
    if (!has_first_entry()) return;
    read_index_.on_tick();
    for (ReplicaStream& stream : streams_) stream.on_tick(read_index_.is_owed_by(stream.node()), out);
    if (!has_committed()) return;
    if (out.now_ms() - announced_ms_ >= kNoticeIntervalMs) announce_committed(out);
    handover_.on_tick(streams_, first_, out);
}

void LeaderRole::flush(const Outlet& out) {
    // Replicas hear of the term only after its first entry, so that a state transfer ends within the term.
    if (!has_first_entry()) return inform_observers(out);
    const LocalCopy& copy = state_.copy;
    if (copy.log.logged() >= first_) state_.promise.is_amnesiac = false;
    count_acknowledgements(out);
    const bool asks = read_index_.begin_round(out);
    Append append = header();
    for (ReplicaStream& stream : streams_) {
        append.wants_report = asks && read_index_.is_asked(stream.node());
        stream.send(append, copy.backlog, out);
    }
    lease_.flush(out);
    inform_observers(out);
    if (!has_committed()) return;
    const bool is_drained =
        copy.changes == 0 && state_.committed == copy.last().number && read_index_.is_idle();
    handover_.advance(streams_, first_, is_drained, out);
}

}  // namespace torc::consensus
