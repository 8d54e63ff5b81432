#include "keyspace/cluster_state/reaping_rounds.h"

#include <algorithm>
#include <utility>

namespace torc {
namespace {

/// See the table in the header.
constexpr Round kGraceRounds = 4, kFenceLag = 2;
/// An old copy of a directory that passes the fence lacks at most this many rounds.
constexpr Round kMaxMissingRounds = kFenceLag + 1;

uint64_t epoch_of_round(Round round) {
    return round >> 32;
}

}  // namespace

void ReapingRounds::open(const std::optional<RoundNotes>& saved, const RingState& ring, bool is_empty) {
    const std::lock_guard guard(mutex_);
    is_open_ = true;
    if (saved) {
        in_use_ = true;
        saved_ = *saved;
        cluster_id_ = saved->cluster_id;
        barred_ = saved->barred;
        fence_ = saved->fence;
        const bool is_alone = ring.members.size() == 1 && ring.member(self_) != nullptr;
        reached_ = is_empty || is_alone ? std::max(saved->reached, saved->fence) : saved->reached;
    }
    adopt(ring, is_empty);
    opened_at_ = reached();
}

void ReapingRounds::see(const RingState& ring, bool is_empty) {
    const std::lock_guard guard(mutex_);
    if (is_open_ && ring != ring_) adopt(ring, is_empty);
}

void ReapingRounds::adopt(const RingState& ring, bool is_empty) {
    const bool is_member = ring.member(self_) != nullptr;
    const bool enters = is_member && ring_.member(self_) == nullptr;
    has_leaver_ |= ring_.move && ring_.move->kind == RingMove::Kind::leave;
    if (is_automatic() && ring_.move && ring_.move->kind == RingMove::Kind::leave && is_member &&
        ring.member(ring_.move->subject) == nullptr)
        pauses_[ring_.move->subject] = {kHandoffPauseMs};
    for (const RingMember& member : ring.members)
        if (member.id != self_ && (!ring.move || ring.move->subject != member.id)) pauses_.erase(member.id);
    ring_ = ring;
    ++era_;
    others_.clear();
    held_in_ = {};
    under_way_ = 0;
    wanted_ = round_zero(ring.epoch);
    if (ring.cluster_id == 0) return;  // a node whose join was aborted keeps what it was sent
    // The rounds of another cluster, or of the losing side of a fork, don't count.
    const bool continues = ring.cluster_id == cluster_id_ && std::ranges::includes(ring.barred, barred_);
    brings_keys_ = ring.move && ring.move->subject == self_ && (brings_keys() || (!continues && !is_empty));
    if (!continues) reached_ = fence_ = opened_at_ = 0;
    if (continues ? enters && is_empty : is_member) reached_ = std::max(reached(), round_zero(ring.epoch));
    cluster_id_ = continues || is_member ? ring.cluster_id : 0;
    barred_ = ring.barred;
    pass_fence_if_nothing_merges();
}

/// An older copy of a directory can't bring back a linearizable key, since its group overwrites the copy.
void ReapingRounds::pass_fence_if_nothing_merges() {
    if (ring_.linearizable.covers_all() && !ring_.level_switch) reached_ = std::max(reached(), fence());
}

void ReapingRounds::take_part(bool takes_part, bool is_automatic) {
    const std::lock_guard guard(mutex_);
    takes_part_ = takes_part;
    is_automatic_ = is_automatic;
    if (takes_part) in_use_ = true;
}

bool ReapingRounds::takes_part_with_all_but(NodeId absent) const {
    const std::lock_guard guard(mutex_);
    if (!takes_part_ || reached() < fence() || ring_.member(self_) == nullptr) return false;
    return std::ranges::all_of(ring_.members, [&](const RingMember& member) {
        const auto other = others_.find(member.id);
        return member.id == self_ || member.id == absent ||
               (other != others_.end() && other->second.takes_part);
    });
}

// ---- the fence

void ReapingRounds::hear_fence(NodeId from, Round heard) {
    if (heard <= fence()) return;
    const std::lock_guard guard(mutex_);
    if (ring_.member(from) == nullptr || epoch_of_round(heard) > ring_.epoch) return;
    fence_ = std::max(fence(), heard);
    pass_fence_if_nothing_merges();
    in_use_ = true;
}

bool ReapingRounds::is_behind() const {
    const std::lock_guard guard(mutex_);
    return reached() < fence() && ring_.member(self_) != nullptr;
}

std::optional<ProgressMessage> ReapingRounds::report_of(NodeId member) const {
    const std::lock_guard guard(mutex_);
    const auto other = others_.find(member);
    if (other == others_.end()) return std::nullopt;
    return other->second;
}

void ReapingRounds::pass_fence() {
    const std::lock_guard guard(mutex_);
    reached_ = opened_at_ = std::max(reached(), fence());
}

void ReapingRounds::set_refilling(bool is_refilling) {
    const std::lock_guard guard(mutex_);
    is_refilling_ = is_refilling;
}

// ---- going through rounds

ProgressMessage ReapingRounds::progress() const {
    const std::lock_guard guard(mutex_);
    // The message covers two rounds: a member may miss one report, but no member gets further without it.
    return {actor_, reached(), wanted_, is_willing(), held_[1] | held_[2], is_refilling()};
}

void ReapingRounds::hear(NodeId from, const ProgressMessage& progress) {
    const std::lock_guard guard(mutex_);
    if (ring_.member(from) == nullptr || epoch_of_round(progress.wanted) != ring_.epoch) return;
    ProgressMessage& known = others_[from];
    if (known.actor != progress.actor) ++era_;
    known = progress;
    wanted_ = std::max(wanted_, progress.wanted);
    note_held(progress.foreign, progress.reached);
}

void ReapingRounds::note_held(const ShardSet& shards, Round round) {
    for_each_shard(shards, [&](ShardId shard) { held_in_[shard] = std::max(held_in_[shard], round); });
}

bool ReapingRounds::is_willing() const {
    return takes_part_ && reached() >= fence() && (pauses_.empty() || !is_automatic());
}

bool ReapingRounds::all_take_part() const {
    if (!is_willing() || ring_.move || ring_.member(self_) == nullptr) return false;
    const auto takes_part = [this](const auto& other) {
        return other.second.takes_part && other.second.reached >= fence();
    };
    return others_.size() + 1 == ring_.members.size() && std::ranges::all_of(others_, takes_part);
}

Round ReapingRounds::reached_by_all() const {
    Round lowest = reached();
    for (const auto& [id, other] : others_) lowest = std::min(lowest, other.reached);
    return std::max(lowest, round_zero(ring_.epoch));
}

Round ReapingRounds::under_way(int64_t now_ms) {
    const std::lock_guard guard(mutex_);
    for (auto& [node, pause] : pauses_) pause.since_ms = pause.since_ms.value_or(now_ms);
    std::erase_if(pauses_, [&](const auto& entry) {
        return now_ms - entry.second.since_ms.value_or(now_ms) >= entry.second.ms;
    });
    if (std::exchange(has_leaver_, false)) next_begin_ms_ = now_ms + kLeaverMs;
    if (under_way_ != 0 || now_ms < next_begin_ms_ || !all_take_part()) return under_way_;
    const Round next = reached_by_all() + 1;
    if (next <= reached() || next > wanted_) return 0;
    if (next > round_zero(ring_.epoch) + kFenceLag) fence_ = std::max(fence(), next - kFenceLag);
    next_begin_ms_ = now_ms + kMinRoundMs;
    drained_threads_ = 0;
    is_drained_ = false;
    return under_way_ = next;
}

void ReapingRounds::wait_for_leaver() {
    const std::lock_guard guard(mutex_);
    has_leaver_ = true;
}

void ReapingRounds::pause_for(NodeId node, int64_t ms) {
    const std::lock_guard guard(mutex_);
    if (is_automatic()) pauses_[node] = {ms};
}

void ReapingRounds::end_pause(NodeId node) {
    const std::lock_guard guard(mutex_);
    pauses_.erase(node);
}

void ReapingRounds::drained(Round round, unsigned threads) {
    const std::lock_guard guard(mutex_);
    if (round == under_way_) is_drained_ = ++drained_threads_ == threads;
}

void ReapingRounds::note_foreign(ShardId shard) {
    const std::lock_guard guard(mutex_);
    held_[0].set(shard);
}

std::optional<RoundNotes> ReapingRounds::to_save(bool anyway) const {
    const std::lock_guard guard(mutex_);
    if (!in_use()) return std::nullopt;
    const bool is_fenced = reached() < fence();
    const bool finishes = under_way_ != 0 && is_drained_ && !is_fenced;
    const RoundNotes notes{cluster_id_, finishes ? under_way_ : reached(), fence(), barred_};
    // A fence that has only moved on is saved with the next round.
    RoundNotes known = saved_;
    if (known.fence != 0 && known.fence < notes.fence && !is_fenced) known.fence = notes.fence;
    return anyway || finishes || notes != known ? std::optional(notes) : std::nullopt;
}

void ReapingRounds::saved(const RoundNotes& notes, const std::function<ShardSet()>& foreign) {
    const std::lock_guard guard(mutex_);
    saved_ = notes;
    if (under_way_ == 0 || notes.reached != under_way_ || !is_drained_) return;
    // Under the lock, a cell that is dropped meanwhile is either seen here or noted for the next round.
    const ShardSet now = foreign();
    held_ = {now, held_[0] | now, held_[1]};
    note_held(held_[1], under_way_);
    reached_ = under_way_;
    under_way_ = 0;
}

// ---- for the reaper

std::optional<ReapingRounds::Grace> ReapingRounds::begin_grace() const {
    const std::lock_guard guard(mutex_);
    if (!all_take_part()) return std::nullopt;
    return Grace{.era = era_, .from = std::max(reached(), round_zero(ring_.epoch))};
}

void ReapingRounds::confirmed(Grace& grace) {
    const std::lock_guard guard(mutex_);
    // The other members may rely on a report from an earlier run of this node.
    const Round perhaps_told = std::max(opened_at_, round_zero(ring_.epoch)) + kMaxMissingRounds;
    grace.until = std::max(reached(), perhaps_told) + kGraceRounds;
    wanted_ = std::max(wanted_, grace.until);
}

ReapingRounds::Verdict ReapingRounds::verdict(const Grace& grace, ShardId shard) const {
    const std::lock_guard guard(mutex_);
    if (grace.era != era_ || held_in_[shard] >= grace.from || !all_take_part()) return Verdict::ask_again;
    return reached_by_all() >= grace.until ? Verdict::reap : Verdict::wait;
}

}  // namespace torc
