#include "node/linearizable/groups/group_driver.h"

#include <utility>

#include "keyspace/cluster_state/replica_disks.h"
#include "node/linearizable/groups/group_members.h"

namespace torc {
namespace {

/// Far below the size at which a link is reset. Each group has a window of its own, and many share a link.
constexpr size_t kCongestedLinkBytes = size_t{24} << 20;
constexpr size_t kLargestUrgentMessage = 256;

bool has_entries(Group& group) {
    if (!group.begin_apply()) return false;
    group.cancel_apply();
    return true;
}

/// Changes with each commit and each confirmation.
uint64_t progress_of(const SharedGroup& shared) {
    return shared.committed() + shared.confirmed();
}

}  // namespace

GroupDriver::GroupDriver(WorkerCore& worker, PeerLayer& peers)
    : worker_(worker),
      peers_(peers),
      table_(*peers.cluster.groups),
      promises_(worker,
                [this](GroupId id, const Promise& promise) {
                    table_[id].lock()->on_promise_stored(promise, *this, now_ms());
                    touch(id);
                }),
      follower_(worker, [this](GroupId id) { touch(id); }),
      backlog_horizon_(peers, worker.count) {}

void GroupDriver::touch(GroupId group) {
    if (!std::exchange(seen_[group].is_touched, true)) touched_.push_back(group);
}

void GroupDriver::begin_turn() {
    const Topology& topology = peers_.plans.topology();
    if (std::exchange(topology_version_, topology.version) == topology.version) return;
    if (ring_ == nullptr || ring_->state() != topology.ring->state()) follow_ring();
    must_tick_ = true;  // a leader may have become a suspect
}

void GroupDriver::follow_ring() {
    ring_ = peers_.plans.topology().ring;
    forget_other_cluster(ring_->state().cluster_id);
    if (!std::exchange(has_started_, true) && transfer_ != nullptr) transfer_->start();
    in_use_.clear();
    for (GroupId id = 0; id < kGroups; ++id) {
        const bool is_used = is_in_use(ring_->state(), id);
        if (!std::exchange(seen_[id].is_in_use, is_used) && !is_used) continue;
        if (is_used) in_use_.push_back(id);
        GroupMembers members = members_of(*ring_, id);
        members.has_prepared = table_.prepared_epoch.load() + 1 == members.since_epoch;
        const SharedGroup::Locked group = table_[id].lock();
        group->set_members(members, *this, now_ms());
        if (!is_used) group->on_tick({.bytes = 0}, *this, now_ms());  // frees its backlog
        touch(id);
    }
}

/// A node that has founded a cluster alone may join another one, whose epochs are unrelated.
void GroupDriver::forget_other_cluster(uint64_t cluster_id) {
    const uint64_t before = promises_.wanted().cluster_id;
    if (cluster_id == 0 || cluster_id == before) return;
    promises_.want_cluster(cluster_id);
    for (const auto& [id, promise] : promises_.wanted().of_groups) {
        const Promise fresh{.term = {}, .is_amnesiac = false, .generation = promise.generation + 1};
        table_.restart(id, fresh);
        promises_.want(id, fresh);
    }
}

void GroupDriver::take_marked() {
    table_.take_dirty(walked_);
    for (const GroupId id : walked_) touch(id);
    walked_.clear();
}

void GroupDriver::end_turn() {
    if (std::exchange(must_tick_, false)) tick_groups();
    take_marked();
    if (touched_.empty()) return;
    apply_entries();
    bool any_progress = false;
    for (const GroupId id : touched_) any_progress |= should_wake_waiters(id);
    if (any_progress) table_.wake_waiting(false);
}

void GroupDriver::apply_entries() {
    worker_.locks.release();
    for (const GroupId id : touched_) {
        seen_[id].waits_for_room = !follower_.apply_entries(id);
        if (seen_[id].waits_for_room && worker_.node.maintenance_wanted) worker_.node.maintenance_wanted();
    }
    if (worker_.is_above_maxmemory()) (void)worker_.make_room();
}

void GroupDriver::before_frames() {
    take_marked();
    if (!touched_.empty()) {
        const Lsn durable = promises_.make_durable();
        bool any_progress = false;
        walked_.swap(touched_);
        for (const GroupId id : walked_) seen_[id].is_touched = false;
        for (const GroupId id : walked_) {
            flush(id, durable);
            any_progress |= should_wake_waiters(id);
        }
        walked_.clear();
        if (any_progress) table_.wake_waiting(true);
        if (!touched_.empty()) {
            table_.await_log();
            // Another thread may have been writing during the first flush, and have finished since.
            if (promises_.make_durable() != durable) table_.on_log_progress();
        }
    }
    promises_.write();
}

/// A group that waits for the log stays touched.
void GroupDriver::flush(GroupId id, Lsn durable) {
    std::optional<Term> transfer;
    bool has_more = false;
    {
        const SharedGroup::Locked group = table_[id].lock();
        group->flush(durable, *this, now_ms());
        if (group->waits_for_log() || seen_[id].waits_for_room) touch(id);
        transfer = group->wanted_transfer();
        // Entries may be left over, or an election may have ended just now.
        has_more = !seen_[id].waits_for_room && has_entries(*group);
    }
    if (has_more) table_.mark_dirty(id);
    if (transfer && transfer_ != nullptr) transfer_->on_wanted(id, *transfer);
}

/// True if a thread may be waiting for what has happened to the group since the last call.
bool GroupDriver::should_wake_waiters(GroupId id) {
    SharedGroup& shared = table_[id];
    Seen& seen = seen_[id];
    const bool has_changed = seen.leadership_version != shared.leadership_version();
    if (has_changed) {
        const SharedGroup::Locked group = shared.lock();
        seen.leadership_version = shared.leadership_version();
        seen.leads = group->leadership().term.node == peers_.cluster.self;
    }
    const uint64_t progress = progress_of(shared);
    const bool has_advanced = std::exchange(seen.progress, progress) != progress;
    return has_changed || (has_advanced && seen.leads);
}

void GroupDriver::on_timer() {
    must_tick_ = true;
    table_.uses_leases = worker_.node.config.live.linearizable_read_leases.load() &&
                         peers_.links.all_members_speak(bus_since::kLeases);
    promises_.write(true);
    if (transfer_ != nullptr && has_started_) transfer_->on_timer();
}

void GroupDriver::tick_groups() {
    const bool may_lead = peers_.plans.topology().handover == HandoverStage::none &&
                          !worker_.node.log_is_failing() && !promises_.is_stuck();
    const ReplicaDisks disks(peers_.plans.topology(), peers_.cluster);
    for (const GroupId id : in_use_) {
        SharedGroup& shared = table_[id];
        bool has_work = false;
        {
            const SharedGroup::Locked group = shared.lock();
            group->set_may_lead(may_lead && !disks.yields(first_shard_of(id)));
            group->on_tick({backlog_share_.bytes(), backlog_horizon_.time_ms()}, *this, now_ms());
            backlog_horizon_.add(id, *group);
            backlog_share_.add(group->backlog_bytes());
            has_work = group->wanted_transfer() || has_entries(*group);
        }
        if (has_work || seen_[id].leadership_version != shared.leadership_version() ||
            seen_[id].progress != progress_of(shared))
            touch(id);
    }
    backlog_horizon_.end_tick();
    backlog_share_.end_tick(static_cast<size_t>(worker_.node.config.live.maxmemory_bytes.load()));
}

bool GroupDriver::on_message(PeerLink& link, const BusFrameReader::Message& message) {
    if (!has_started_) return true;
    if (message.kind == BusKind::transfer)
        return transfer_ == nullptr || transfer_->on_message(link, message.body);
    if (message.kind == BusKind::backlog) {
        const auto question_or_answer = decode_backlog(message.body);
        if (question_or_answer) backlog_horizon_.on_message(link, *question_or_answer);
        return question_or_answer.has_value();
    }
    const auto decoded = decode_consensus(message.body);
    if (!decoded || decoded->group >= kGroups) return false;
    if (!seen_[decoded->group].is_in_use) return true;  // one of the two nodes has an older ring
    if (!link.socket->dialled()) reply_links_[link.peer] = link.number;
    touch(decoded->group);
    return table_[decoded->group].lock()->receive(link.peer, decoded->bytes, *this, now_ms());
}

void GroupDriver::on_peer_lost(NodeId peer) {
    for (const GroupId id : in_use_) {
        table_[id].lock()->on_link_lost(peer, *this, now_ms());
        touch(id);
    }
    if (transfer_ != nullptr && has_started_) transfer_->on_peer_lost(peer);
}

void GroupDriver::send(GroupId group, NodeId to, std::string_view message, bool is_reply) {
    PeerLink* link = nullptr;
    if (is_reply)
        if (const auto found = reply_links_.find(to); found != reply_links_.end())
            link = peers_.links.find(found->second);
    if (link == nullptr) link = peers_.links.dialled(to);
    if (link == nullptr || link->version() < bus_since::kLinearizable) return;
    // The group sends the entries again when it notices the gap.
    if (message.size() > kLargestUrgentMessage && link->socket->backlog_bytes() > kCongestedLinkBytes) return;
    append_message(peers_.links.frame_of(*link), ConsensusMessage{group, message});
}

bool GroupDriver::is_delayed(NodeId node) const {
    return peers_.links.is_transferring(node, peers_.clock.now_ms());
}

void GroupDriver::on_entry_progress(int64_t elapsed_ms) {
    peers_.cluster.loops.note_transfer(elapsed_ms, elapsed_ms);
}

bool GroupDriver::is_reachable(NodeId node) const {
    const Peer* const peer = peers_.plans.topology().peer(node);
    return peer != nullptr && peer->liveness == Liveness::alive && peers_.links.dialled(node) != nullptr;
}

}  // namespace torc
