#include "node/leaderless/quorum/write_op.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/check.h"
#include "base/cluster_errors.h"
#include "base/mutant.h"
#include "node/leaderless/transfer/reconciler.h"
#include "node/local/clients/cluster_client.h"
#include "node/local/core/worker_core.h"
#include "node/peers/peer_layer.h"
#include "repl/cell/cell_delta.h"

namespace torc {
namespace {

/// A replica gives these answers before it looks for a race, and another coordinator may be their cause.
bool may_hide_race(BusStatus status) {
    return status == BusStatus::unlike || status == BusStatus::doubted || status == BusStatus::elsewhere;
}

/// The level that the key's own replicas must meet under `sloppy-quorum auto`.
Consistency level_of_owners(Consistency level) {
    return level == Consistency::all ? Consistency::quorum : level;
}

}  // namespace

WriteOp::WriteOp(PeerLayer& peers, Reconciler& reconciler, ShardId shard, Terms terms, std::string changes,
                 std::shared_ptr<ReplicaAcks> acks, ReplyTicket ticket, Begun begun)
    : peers_(peers),
      reconciler_(reconciler),
      shard_(shard),
      terms_(terms),
      lacks_own_backing_(begun.lacks_own_backing),
      acks_(std::move(acks)),
      ticket_(std::move(ticket)),
      changes_(std::move(changes)),
      begun_(std::move(begun)) {}

WriteOp::~WriteOp() {
    for (size_t place = 0; plan_ != nullptr && place < plan_->owners; ++place)
        if (!owners_.counted(place))
            peers_.grantor.note_miss(plan_->replicas[place].id, shard_, begun_.ns / 1'000'000);
}

bool WriteOp::possible(const ShardPlan& plan, Terms terms, unsigned& have, unsigned& need) {
    if (std::ranges::all_of(plan.replicas, &Replica::usable)) return true;
    if (terms.sloppy == SloppyQuorum::automatic &&
        !possible(plan, {level_of_owners(terms.level), SloppyQuorum::no}, have, need))
        return false;
    Quorum quorum(plan, terms.level, true);
    size_t stand_ins = plan.fallbacks.size();
    for (size_t i = 0; i < plan.replicas.size(); ++i) {
        if (plan.replicas[i].usable) {
            quorum.count(i);
        } else if (terms.sloppy != SloppyQuorum::no && stand_ins > 0) {
            --stand_ins;
            quorum.count(i);
        }
    }
    have = quorum.have();
    need = quorum.need();
    return quorum.met();
}

void WriteOp::start() {
    plan_ = peers_.plans.shared_plan(shard_, peers_.plans.copies_of(changes_));
    epoch_ = peers_.plans.topology().ring->epoch();
    quorum_ = owners_ = Quorum(*plan_, terms_.level, true);
    started_ms_ = peers_.clock.now_ms();
    hedged_ = false;
    targets_.clear();
    bool counted = plan_->self >= 0;
    count_own_copy();
    for (size_t i = 0; i < plan_->replicas.size(); ++i) {
        const Replica& replica = plan_->replicas[i];
        if (replica.self) continue;
        if (replica.usable) {
            send_to(replica.id, i, false);
        } else if (!counted && terms_.sloppy != SloppyQuorum::no) {
            // We are no replica ourselves: we stand in for the first that's down.
            counted = true;
            count(i, true);
        } else {
            find_stand_in(i);
        }
    }
    settle_if_met();
}

void WriteOp::go_on(uint64_t epoch, bool answered, std::span<const Sent> sent) {
    plan_ = peers_.plans.shared_plan(shard_, peers_.plans.copies_of(changes_));
    epoch_ = epoch;
    quorum_ = owners_ = Quorum(*plan_, terms_.level, true);
    started_ms_ = begun_.ns / 1'000'000;
    answered_ = answered;
    count_own_copy();
    for (const Sent& to : sent) {
        const auto replica = std::ranges::find(plan_->replicas, to.node, &Replica::id);
        if (replica == plan_->replicas.end()) continue;  // the ring is another: it's about to start anew
        const auto place = static_cast<size_t>(replica - plan_->replicas.begin());
        targets_.push_back({to.node, place, false, to.waiting});
        if (!to.waiting) count(place, false);
    }
}

/// The target is waiting afterwards, unless it has no link or is left behind.
void WriteOp::send_changes(Target& target, MergeReason reason) {
    MergeMessage message{number, reason, changes_};
    if (begun_.seen && peers_.links.version_of(target.node) >= bus_since::kRaces) message.seen = *begun_.seen;
    target.share = peers_.windows.reserve(target.node, changes_.size());
    target.waiting = target.share != nullptr && peers_.links.send(target.node, message);
    if (!target.waiting) target.share = nullptr;
}

void WriteOp::send_to(NodeId node, size_t place, bool stand_in) {
    Target target{node, place, stand_in};
    send_changes(target, stand_in ? MergeReason::stand_in : MergeReason::write);
    const bool sent = target.waiting;
    targets_.push_back(std::move(target));
    if (mutant("ack-counted-when-sent")) count(place, stand_in);
    if (!sent) find_stand_in(place);  // each is asked once
}

void WriteOp::find_stand_in(size_t place) {
    if (terms_.sloppy == SloppyQuorum::no) return;
    for (const NodeId fallback : plan_->fallbacks) {
        if (fallback == peers_.cluster.self) continue;
        if (std::ranges::find(targets_, fallback, &Target::node) != targets_.end()) continue;
        send_to(fallback, place, true);
        return;
    }
}

void WriteOp::count(size_t place, bool stand_in) {
    quorum_.count(place);
    if (!stand_in) owners_.count(place);
}

void WriteOp::count_own_copy() {
    if (lacks_own_backing_)
        lacks_own_backing_ = !peers_.fencing.backs(peers_.cluster.self, ShardPlans::shards_of(changes_));
    if (plan_->self >= 0 && !lacks_own_backing_) count(static_cast<size_t>(plan_->self), false);
}

/// A write that isn't blind could be granted again by a majority that lacks it.
bool WriteOp::has_enough_owners() const {
    if (terms_.sloppy != SloppyQuorum::automatic) return true;
    Quorum needed(*plan_, level_of_owners(terms_.level), true);
    for (size_t place = 0; place < plan_->replicas.size(); ++place)
        if (owners_.counted(place)) needed.count(place);
    return needed.met();
}

bool WriteOp::is_met() const {
    return owners_.met() || (quorum_.met() && counts_stand_ins());
}

/// Only the key's own replicas can detect a write by another coordinator. Fallback replicas therefore count only
/// if the awaited replicas are too few for the level, and no replica has reported a race or given an answer
/// that may hide one.
bool WriteOp::counts_stand_ins() const {
    if (std::ranges::any_of(targets_, &Target::raced)) return false;
    if (std::ranges::any_of(targets_, &Target::objects) || !has_enough_owners()) return false;
    Quorum expected = owners_;
    for (const Target& target : targets_)
        if (!target.stand_in && is_awaited(target)) expected.count(target.place);
    return !expected.met() && begun_.doubts == peers_.fencing.times_fenced() && !is_of_older_ring();
}

/// Until a majority of the key's replicas has the write, the others could give its result to another client. The
/// write therefore waits for a replica that still answers probes, even if that replica is slow or its disk hangs.
bool WriteOp::is_awaited(const Target& owner) const {
    if (owner.waiting && !hedged_) return true;
    Quorum majority(*plan_, Consistency::local_quorum, true);
    for (size_t place = 0; place < plan_->replicas.size(); ++place)
        if (owners_.counted(place)) majority.count(place);
    const Peer* const peer = peers_.plans.topology().peer(owner.node);
    if (terms_.level == Consistency::one || majority.met() || peer == nullptr) return false;
    return peer->disk == DiskState::hung ? peer->usable() : owner.waiting && peer->liveness == Liveness::alive;
}

/// A node that has lost the shard during the write has granted no lease on it, so any replica may hold one.
bool WriteOp::waits_for_lease_holder() const {
    if (terms_.level == Consistency::one) return false;
    const bool is_grantor = plan_->self >= 0 || peers_.plans.plan(shard_).self >= 0 ||
                            !peers_.local.settings().read_leases.load(std::memory_order_relaxed);
    Quorum merged = owners_;
    for (const Target& target : targets_)
        if (target.raced && !target.stand_in) merged.count(target.place);
    if (is_grantor) return peers_.grantor.must_wait_for_any(*plan_, merged, begun_.ns / 1'000'000);
    for (size_t place = 0; place < plan_->owners; ++place)
        if (plan_->replicas[place].usable && !merged.counted(place)) return true;
    return false;
}

void WriteOp::settle_if_met() {
    if (answered_ || !is_met() || waits_for_lease_holder()) return;
    answered_ = true;
    peers_.times.count(true, terms_.level, peers_.clock.now_ns() - begun_.ns);
    ticket_.complete();
}

bool WriteOp::over() {
    // Unanswered, it waits for its deadline: who was lost may be back before (send_again()).
    return answered_ && !has_heard_of_newer_ring() &&
           std::ranges::none_of(targets_, [](const Target& target) { return target.waiting; });
}

/// Replicas whose link broke, or wasn't up yet, get the change once more when it's back: joining it twice is
/// joining it once. Not after a pause of this node: others may have decided on the key meanwhile, and what
/// was decided here before must not be acknowledged as if it were new.
void WriteOp::send_again() {
    if (answered_ || begun_.pauses != peers_.fencing.pauses()) return;
    for (Target& target : targets_)
        if (!target.waiting && !target.stand_in && !target.raced && !owners_.counted(target.place))
            send_changes(target, MergeReason::write);
}

/// Its copy wasn't the one that a patch or a delta was made of. Not after a pause, as send_again().
void WriteOp::send_whole(Target& target) {
    if (!answered_ && begun_.pauses != peers_.fencing.pauses()) return;
    send_changes(target, MergeReason::write);
    if (!target.waiting) find_stand_in(target.place);
}

/// A stand-in can use a delta only after it has got the whole value, and drops that when the owner is back. A short
/// silence mustn't cost so much.
bool WriteOp::is_worth_a_copy(const Target& stand_in) const {
    constexpr int64_t kShortPauseMs = PauseWatch::kLimitNs / 1'000'000;  // it may make a node a suspect
    const Peer* const owner = peers_.plans.topology().peer(plan_->replicas[stand_in.place].id);
    if (owner == nullptr || !owner->usable()) return true;
    const PeerLink* const link = peers_.links.dialled(owner->id);
    const bool was_just_heard = link != nullptr && peers_.clock.now_ms() - link->received_ms < kShortPauseMs;
    return !answered_ && !was_just_heard && counts_stand_ins();
}

/// It gets what it lacks, and then this write once more: only that is acknowledged.
void WriteOp::reconcile(Target& target) {
    constexpr uint8_t kMostTries = 3;
    target.lacks_base = target.stand_in && !is_worth_a_copy(target);
    if (target.lacks_base) return;
    std::vector<std::string_view> keys;
    for (std::string_view rest = changes_; const auto change = next_change(rest);)
        if (is_delta(change->cell) && (keys.empty() || keys.back() != change->key)) keys.push_back(change->key);
    const auto done = [&peers = peers_, op = number, this, node = target.node](bool good) {
        peers.ops.step(op, [&](BusOp&) { return on_reconciled(node, good); });
    };
    target.waiting = target.reconciled < kMostTries && reconciler_.reconcile(target.node, keys, done);
    if (target.waiting)
        ++target.reconciled;
    else if (!answered_)
        find_stand_in(target.place);
}

bool WriteOp::on_reconciled(NodeId node, bool good) {
    const auto target = std::ranges::find(targets_, node, &Target::node);
    if (target == targets_.end() || !target->waiting) return false;
    target->waiting = false;
    if (good)
        send_whole(*target);
    else if (!answered_)
        find_stand_in(target->place);
    return over();
}

/// This node fetches what it has missed, or its next writes of these keys would race as well. The client is told
/// as soon as the other owners are too few for the level.
void WriteOp::on_race(Target& target) {
    constexpr size_t kMostFetched = 64;
    target.raced = true;
    TORC_CHECK(target.stand_in || !owners_.counted(target.place));  // Invariant 2
    std::string_view rest = changes_;
    for (size_t n = 0; n < kMostFetched; ++n)
        if (const auto change = next_change(rest)) reconciler_.want(target.node, change->key);
    Quorum possible(*plan_, terms_.level, true);
    for (size_t place = 0; place < plan_->replicas.size(); ++place) {
        const auto has_raced = [place](const Target& each) { return each.place == place && each.raced; };
        if (plan_->replicas[place].usable && std::ranges::none_of(targets_, has_raced)) possible.count(place);
    }
    if (!possible.met()) give_up();
    settle_if_met();
}

bool WriteOp::on_ack(NodeId from, const AckMessage& ack) {
    const auto target = std::ranges::find(targets_, from, &Target::node);
    if (target == targets_.end() || !(target->waiting || target->has_newer_ring)) return false;
    target->waiting = target->has_newer_ring = false;
    WriteWindows::note_answer(target->share);
    if (!answered_ && is_of_older_ring()) {
        restart();
        return over();
    }
    const size_t place = target->place;
    const bool stand_in = target->stand_in;
    // Decided by a node that was held for down: others may have decided otherwise.
    if (!answered_ && begun_.doubts != peers_.fencing.times_fenced()) return false;
    if (!stand_in && may_hide_race(ack.status)) target->objects = true;
    if (ack.status == BusStatus::done) {
        target->objects = false;
        TORC_CHECK(answered_ || !is_of_older_ring());  // Invariant 15
        count(place, stand_in);
        if (!stand_in && acks_ != nullptr)
            acks_->replicas.push_back({.node = from, .link = peers_.ops.answering_link()});
        settle_if_met();
    } else if (ack.status == BusStatus::concurrent) {
        on_race(*target);
    } else if (ack.status == BusStatus::elsewhere) {
        target->has_newer_ring = true;
    } else if (ack.status == BusStatus::unlike && has_deltas(changes_)) {
        reconcile(*target);
    } else if (ack.status == BusStatus::unlike) {
        ClusterCounters::add(peers_.cluster.counters.patches_unlike);
        peers_.plans.note_unusable_patch(shard_);
        send_whole(*target);
    } else if (ack.status != BusStatus::doubted && !answered_) {
        // A replica that has fenced this node, or doesn't back it yet, gets the write again by send_again().
        find_stand_in(place);
    }
    return over();
}

bool WriteOp::on_peer_lost(NodeId peer) {
    const auto target = std::ranges::find(targets_, peer, &Target::node);
    if (target == targets_.end() || !target->waiting) return false;
    target->waiting = false;
    target->share = nullptr;
    const size_t place = target->place;
    // Even an answered write wants its N copies: the stand-in keeps one until the replica is back.
    find_stand_in(place);
    return over();
}

bool WriteOp::has_heard_of_newer_ring() const {
    return std::ranges::any_of(targets_, &Target::has_newer_ring);
}

bool WriteOp::is_of_older_ring() const {
    return epoch_ != peers_.plans.topology().ring->epoch();
}

/// Not after a pause, as send_again().
void WriteOp::restart() {
    if (!answered_ && begun_.pauses != peers_.fencing.pauses()) return;
    const bool was_answered = answered_;
    if (acks_ != nullptr) acks_->replicas.clear();
    start();
    answered_ |= was_answered;
}

/// An owner that is still receiving a large write isn't silent, and more copies would slow it down.
bool WriteOp::is_receiving(const Target& target, int64_t now_ms) const {
    if (!target.waiting) return false;
    return (changes_.size() >= kLargeMessageBytes && peers_.windows.is_moving(target.node)) ||
           (changes_.size() > peers_.cluster.most_written_bytes() && peers_.links.is_transferring(target.node, now_ms));
}

bool WriteOp::on_tick(int64_t now_ms) {
    const bool knows_better = has_heard_of_newer_ring() && peers_.plans.topology().version != plan_->version;
    if (knows_better || (!answered_ && is_of_older_ring())) restart();
    if (!has_heard_of_newer_ring()) send_again();
    if (lacks_own_backing_ && begun_.pauses == peers_.fencing.pauses()) count_own_copy();
    if (!is_of_older_ring()) settle_if_met();  // the lease of a silent replica may have ended
    // No acknowledgement counts after a fence, and a handover or a lock may be waiting for this write.
    if (begun_.doubts != peers_.fencing.times_fenced() && !is_met()) give_up();
    for (size_t i = 0, n = targets_.size(); i < n; ++i)
        if (targets_[i].lacks_base) reconcile(targets_[i]);
    if (hedged_ || now_ms - started_ms_ < kSilenceMs) return over();
    if (std::ranges::any_of(targets_, [&](const Target& target) { return is_receiving(target, now_ms); }))
        return false;
    hedged_ = true;
    settle_if_met();
    for (size_t i = 0, n = targets_.size(); i < n; ++i)
        if (targets_[i].waiting && !targets_[i].stand_in && !answered_) find_stand_in(targets_[i].place);
    return false;
}

void WriteOp::give_up() {
    if (std::exchange(answered_, true)) return;
    ClusterCounters::add(peers_.cluster.counters.in_doubt);
    const bool raced = std::ranges::any_of(targets_, &Target::raced);
    const Quorum& counted = quorum_.met() ? owners_ : quorum_;
    ticket_.fail(in_doubt_error(fmt::format("acks {}/{}{}", counted.have(), counted.need(),
                                            raced ? "; another node wrote the key at the same time" : "")));
}

bool WriteOp::on_deadline() {
    give_up();
    return true;
}

}  // namespace torc
