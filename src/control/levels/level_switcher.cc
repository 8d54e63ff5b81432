#include "control/levels/level_switcher.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/io/log.h"
#include "cluster/paxos/majority_loss.h"
#include "cluster/ring/level_steps.h"
#include "cluster/wire/bus_features.h"
#include "control/levels/admission_terms.h"
#include "keyspace/cluster_state/replica_disks.h"

namespace torc {
namespace {

/// After this much more time, every member proposes the abort.
constexpr int64_t kProposerGraceMs = 1'000;
/// Without a majority a switch can't even be aborted. Its request then ends after this time.
constexpr int64_t kLongestChangeMs = LevelSwitcher::kLongestWaitMs + 2 * LevelSwitcher::kLongestSwitchMs;
/// After an abort only an operator can start a switch for a while, because each attempt pauses commands.
constexpr int64_t kShortestRegroupingDelayMs = 1'000, kLongestRegroupingDelayMs = 30'000;

std::unexpected<Error> undecided(const LevelChange& change) {
    return fail(
        ErrorKind::refused,
        fmt::format("Too few members are answering. The change may still take effect: check {} later",
                    change.kind == LevelChange::Kind::swap_databases ? "the databases" : "TORC.RING"));
}

RingStep level_step(RingStep::Kind kind, const RingState& ring) {
    return {.kind = kind, .of_epoch = ring.epoch};
}

uint16_t bus_version_for(LevelChange::Kind kind) {
    if (kind == LevelChange::Kind::swap_databases) return bus_since::kSwaps;
    if (kind == LevelChange::Kind::colocate) return bus_since::kColocation;
    return kind == LevelChange::Kind::set_factor ? bus_since::kFactorMoves : bus_since::kLinearizable;
}

/// Asking for the present replication factor aborts a change of it. That needs only a majority.
bool aborts_move(const LevelChange& change, const RingState& ring) {
    return ring.changes_factor() && change.replication_factor == ring.replication_factor;
}

std::string_view name_of_switch(const RingState& ring) {
    if (ring.announces_rules()) return "The change of the co-location rules";
    return ring.next_swap ? "SWAPDB" : "The change of the linearizable keys";
}

/// Announced rules pause no commands, so the members may take longer to compare their copies.
int64_t time_for_switch_ms(const RingState& ring) {
    return (ring.announces_rules() ? 3 : 1) * LevelSwitcher::kLongestSwitchMs;
}

/// For a step that all members are up for.
bool relies_on_faulty_disk(const ClusterCore& cluster, const RingState& ring, const RingState& next) {
    const auto topology = cluster.topology();
    const ReplicaDisks disks(*topology, cluster);
    const auto presence = [&](NodeId id) {
        return disks.state_of(id) >= DiskState::full ? Presence::down : Presence::up;
    };
    return find_majority_loss(ring, next, presence).has_value();
}

std::unexpected<Error> unchanged(std::string_view why) {
    return fail(ErrorKind::refused, fmt::format("Nothing was changed: {}", why));
}

}  // namespace

SwitchPreparation::SwitchPreparation(ClusterCore& cluster, LevelHost& host, const Topology& topology)
    : cluster_(cluster),
      host_(host),
      table_(topology.ring),
      topology_version_(topology.version),
      may_hold_foreign_(~table_->owned(cluster.self)) {}

void SwitchPreparation::advance(StepReports& reports) {
    StepReport& own = reports.own(ring());
    if (ring().level_switch && has_factor_for(cluster_.placement.factors(), ring().level_switch->keys))
        own.failure = kHasFactorPolicy;
    if (ring().announces_rules() && !cluster_.switch_request.is_allowed())
        own.failure = "has cluster-coordinators all";
    if (cluster_.topology()->handover != HandoverStage::none) own.failure = "is stopping";
    if (!own.failure.empty()) return;

    if (own.stage == SwitchStage::begun && cluster_.seen_by_all(topology_version_))
        own.stage = SwitchStage::quiet;
    if (ring().next_swap) return advance_swap(reports, own);
    if (reports.member_before(ring(), SwitchStage::quiet) != 0) return;

    if (switch_releases_keys(ring())) own.groups |= drained_groups(~reports.ready_groups(ring()));
    if (own.stage == SwitchStage::quiet && has_handed_off()) own.stage = SwitchStage::handed_off;
    if (reports.member_before(ring(), SwitchStage::handed_off) != 0) return;

    if (ring().announces_rules()) {
        if (ring().linearizable.covers_all() || has_compared_shards(own)) own.stage = SwitchStage::ready;
        return;
    }
    if (!sync_lsn_ && has_equal_copies(reports, own)) sync_lsn_ = host_.start_sync();
    if (!sync_lsn_ || !host_.is_synced(*sync_lsn_)) return;
    host_.note_prepared(ring().epoch);
    own.stage = SwitchStage::ready;
}

void SwitchPreparation::advance_swap(const StepReports& reports, StepReport& own) {
    if (reports.member_before(ring(), SwitchStage::quiet) == 0) own.stage = SwitchStage::ready;
    cluster_.swaps.draining_epoch = own.stage == SwitchStage::ready ? 0 : ring().epoch;
}

/// Each shard has to be free of foreign data only once, since later hints are those of keys that don't
/// switch.
bool SwitchPreparation::has_handed_off() {
    for_each_shard(may_hold_foreign_, [&](ShardId shard) {
        may_hold_foreign_[shard] = cluster_.foreign(*table_, shard).bytes > 0;
    });
    return may_hold_foreign_.none();
}

ShardSet SwitchPreparation::drained_groups(const ShardSet& candidates) {
    return groups_where(host_, *table_, candidates, [&](ShardId shard, const GroupSight& group) {
        if (!group.serves_in(ring().epoch)) return false;
        const GroupStatus& status = group.status;
        // Keys that don't switch go on being written, so the followers may never have the very last entry.
        Position& awaited = last_entries_[shard];
        if (awaited.term != status.last.term) awaited = status.last;
        return std::ranges::all_of(table_->owners(shard), [&](NodeId owner) {
            const GroupStatus::Follower* const follower = group.follower(owner);
            return owner == cluster_.self || (follower != nullptr && follower->is_in_sync &&
                                              follower->lag <= status.last.number - awaited.number);
        });
    });
}

bool SwitchPreparation::has_compared_shards(StepReport& own) {
    if (comparison_ == nullptr) comparison_ = host_.compare(table_->owned(cluster_.self));
    const bool has_ended = comparison_->shards_left.load() == 0;
    if (comparison_->has_failed.load()) own.failure = "couldn't compare its keys with all other owners";
    return has_ended && own.failure.empty();
}

bool SwitchPreparation::has_equal_copies(const StepReports& reports, StepReport& own) {
    const ShardSet& owned = table_->owned(cluster_.self);
    if (switch_gains_keys(ring()) && !has_compared_shards(own)) return false;
    if (!switch_releases_keys(ring())) return true;
    // A redo file that is still being applied would overwrite the keys after the switch.
    const auto is_transferring = [](ShardId, const GroupSight& group) {
        return group.is_locked || group.status.is_transferring;
    };
    return reports.ready_groups(ring()).all() && groups_where(host_, *table_, owned, is_transferring).none();
}

std::optional<RingStep> LevelSwitcher::on_tick(int64_t now_ms, bool may_propose) {
    const std::shared_ptr<const Topology> topology = cluster_.topology();
    const std::optional<RingStep> ending = poll_switch(*topology, now_ms);
    has_ticked_ = true;
    regroup_if_wanted(*topology, now_ms);
    const std::optional<RingStep> beginning = poll_change(*topology, now_ms, may_propose);
    if (!may_propose) return std::nullopt;
    return ending ? ending : beginning;
}

// ---- the ring's switch

std::optional<RingStep> LevelSwitcher::poll_switch(const Topology& topology, int64_t now_ms) {
    const RingState& ring = topology.ring->state();
    if (preparation_ && preparation_->ring() != ring) preparation_.reset();
    if (!ring.is_switching() || ring.member(cluster_.self) == nullptr) return std::nullopt;
    if (!preparation_) {
        preparation_.emplace(cluster_, host_, topology);
        switch_since_ms_ = now_ms;
        all_propose_ms_ = now_ms + time_for_switch_ms(ring) + kProposerGraceMs;
        trouble_.clear();
        // Its client may have been told that nothing was changed.
        if (ring.next_swap && ring.next_swap->node == cluster_.self && !is_own_swap(ring.next_swap))
            reports_.own(ring).failure = "no longer waits for it";
        // It may have lost entries or hints that the others have counted on.
        if (!has_ticked_) reports_.own(ring).failure = "has restarted";
    }
    preparation_->advance(reports_);

    const bool was_troubled = !trouble_.empty();
    if (!was_troubled) trouble_ = trouble_of_switch(topology, now_ms);
    if (trouble_.empty() && reports_.member_before(ring, SwitchStage::ready) != 0) return std::nullopt;
    if (!trouble_.empty() && !was_troubled) {
        delay_regrouping(ring, now_ms);
        log_warning("{} has to be aborted: {}", name_of_switch(ring), trouble_);
    }
    // The member that has failed may be the proposer.
    if (!reports_.failure(ring).empty())
        all_propose_ms_ = std::min(all_propose_ms_, now_ms + kProposerGraceMs);
    const auto proposer = std::ranges::find_if(
        ring.members, [&](const RingMember& member) { return is_reachable(topology, member.id); });
    if (proposer->id != cluster_.self && now_ms < all_propose_ms_) return std::nullopt;
    return level_step(trouble_.empty() ? RingStep::Kind::finish_switch : RingStep::Kind::abort_switch, ring);
}

std::string LevelSwitcher::trouble_of_switch(const Topology& topology, int64_t now_ms) const {
    const RingState& ring = topology.ring->state();
    if (std::string failure = reports_.failure(ring); !failure.empty()) return failure;
    for (const RingMember& member : ring.members)
        if (!is_reachable(topology, member.id)) return fmt::format("node {} is down", node_name(member.id));
    if (now_ms - switch_since_ms_ < time_for_switch_ms(ring)) return {};
    constexpr std::pair<SwitchStage, std::string_view> kTasks[] = {
        {SwitchStage::quiet, "finish its commands"},
        {SwitchStage::handed_off, "hand off its hints"},
        {SwitchStage::ready, "get in sync with the other owners"},
    };
    for (const auto& [stage, task] : kTasks)
        if (const NodeId late = reports_.member_before(ring, stage); late != 0)
            return fmt::format("node {} did not {} within {} s", node_name(late), task,
                               time_for_switch_ms(ring) / 1000);
    return {};
}

bool LevelSwitcher::is_reachable(const Topology& topology, NodeId member) const {
    const Peer* const peer = topology.peer(member);
    return member == cluster_.self || (peer != nullptr && peer->usable() && link_version_(member) != 0);
}

// ---- the changes that this node was asked for

std::optional<RingStep> LevelSwitcher::poll_change(const Topology& topology, int64_t now_ms,
                                                   bool may_propose) {
    const std::optional<LevelChange> change = changes_.current();
    if (!change) return std::nullopt;
    if (!attempt_) attempt_ = Attempt{.since_ms = now_ms};
    const int64_t waited_ms = now_ms - attempt_->since_ms;
    const RingState& ring = topology.ring->state();
    if (ring.member(cluster_.self) == nullptr)
        return end_change(unchanged("this node is not a member of a ring"));
    if (is_own_swap(ring.last_swap) || (!ring.level_switch && change->holds_on(ring))) return end_change({});

    const Result<LevelSwitch> wanted = change->applied_to(ring);
    if (ring.is_switching() || !may_propose) {
        attempt_->has_begun |=
            is_own_swap(ring.next_swap) || (wanted && ring.level_switch == *wanted) ||
            (ring.announces_rules() && ring.colocation.rules_after(change->edit) == ring.colocation.other);
        if (waited_ms < kLongestChangeMs) return std::nullopt;
        return end_change(undecided(*change));
    }
    if (!wanted) return end_change(unchanged(wanted.error().message));
    if (attempt_->has_begun)
        return end_change(unchanged(trouble_.empty() ? "another member gave up" : trouble_));

    const Obstacle obstacle =
        aborts_move(*change, ring) ? Obstacle{} : obstacle_to(topology, *wanted, change->kind);
    if (waited_ms >= kLongestWaitMs && attempt_->has_proposed) return end_change(undecided(*change));
    if (!obstacle.text.empty()) {
        if (obstacle.may_pass && waited_ms < kLongestWaitMs) return std::nullopt;
        return end_change(unchanged(obstacle.text));
    }
    attempt_->has_proposed = true;
    return first_step(ring, *change, *wanted);
}

/// Ends the change instead if the ring doesn't allow it.
std::optional<RingStep> LevelSwitcher::first_step(const RingState& ring, const LevelChange& change,
                                                  const LevelSwitch& wanted) {
    if (aborts_move(change, ring)) return level_step(RingStep::Kind::abort, ring);
    RingStep step = level_step(RingStep::Kind::begin_switch, ring);
    step.levels = wanted;
    if (change.kind == LevelChange::Kind::set_factor) {
        const auto next = begin_factor_change(ring, change.replication_factor);
        if (!next) return end_change(unchanged(next.error().message));
        if (relies_on_faulty_disk(cluster_, ring, *next))
            return end_change(
                unchanged("a member's disk is full or failing, and some keys would need it for a majority"));
        step.kind = RingStep::Kind::set_replication;
        step.replication_factor = change.replication_factor;
    } else if (change.kind == LevelChange::Kind::swap_databases) {
        step.kind = RingStep::Kind::begin_swap;
        attempt_->swap = step.swap = {change.first_db, change.second_db, cluster_.self, ring.epoch + 1};
    } else if (change.kind == LevelChange::Kind::colocate) {
        step.kind = RingStep::Kind::set_colocation;
        step.colocation = *ring.colocation.edited(change.edit);
    }
    return step;
}

LevelSwitcher::Obstacle LevelSwitcher::obstacle_to(const Topology& topology, const LevelSwitch& wanted,
                                                   LevelChange::Kind kind) const {
    const RingState& ring = topology.ring->state();
    if (has_factor_for(cluster_.placement.factors(), wanted.keys))
        return {fmt::format("this node {}", kHasFactorPolicy)};
    if (ring.move) return {ring.move->describe()};
    if (ring.colocation.moves_keys() &&
        (kind == LevelChange::Kind::colocate || wanted.coordinators != ring.coordinators))
        return {std::string(kKeysAreMoving), true};
    for (const RingMember& member : ring.members) {
        // A node that has just been paused or restarted is alive, and its link comes back in a moment.
        const Peer* const peer = topology.peer(member.id);
        if (!is_reachable(topology, member.id))
            return {fmt::format("node {} is down, and all members have to be up", node_name(member.id)),
                    peer != nullptr && peer->usable()};
        if (member.id != cluster_.self && link_version_(member.id) < bus_version_for(kind))
            return {fmt::format("node {} has to be upgraded first", node_name(member.id))};
    }
    if (kind == LevelChange::Kind::swap_databases) return {};  // no copy changes
    const bool is_in_sync = (topology.ring->owned(cluster_.self) & ~cluster_.settled_shards()).none();
    if (!is_in_sync || !topology.everybody_is_up(cluster_.self))
        return {"a member is still catching up", true};
    return {};
}

std::nullopt_t LevelSwitcher::end_change(Result<void> outcome) {
    if (!outcome) log_notice("{}", outcome.error().message);
    changes_.end_current(std::move(outcome));
    attempt_.reset();
    return std::nullopt;
}

/// Commands on several slots wait for the next attempt, so the delay is short after a single failure of a
/// member. It doubles while aborts recur. A switch that ran out of time would probably do so again.
void LevelSwitcher::delay_regrouping(const RingState& ring, int64_t now_ms) {
    if (now_ms - switch_since_ms_ >= time_for_switch_ms(ring))
        regrouping_delay_ms_ = kLongestRegroupingDelayMs;
    else if (now_ms - next_regrouping_ms_ > kLongestRegroupingDelayMs)
        regrouping_delay_ms_ = kShortestRegroupingDelayMs;
    else
        regrouping_delay_ms_ =
            std::clamp(2 * regrouping_delay_ms_, kShortestRegroupingDelayMs, kLongestRegroupingDelayMs);
    next_regrouping_ms_ = now_ms + regrouping_delay_ms_;
}

/// Forms one group for a command that needs several slots, or when a ring with the setting `one` has shrunk
/// far enough for it.
void LevelSwitcher::regroup_if_wanted(const Topology& topology, int64_t now_ms) {
    const RingState& ring = topology.ring->state();
    if (ring.linearizable.empty() || ring.has_one_group || ring.is_switching() ||
        now_ms < next_regrouping_ms_ || ring.member(cluster_.self) == nullptr)
        return;
    const bool is_set = ring.coordinators == Coordinators::one &&
                        topology.ring->traits().has_one_coordinator &&
                        ring.members.front().id == cluster_.self && ring.regroups_with(Coordinators::one);
    if (!is_set && !topology.ring->traits().may_switch) return;
    if (changes_.current() || !obstacle_to(topology, {ring.linearizable, Coordinators::one}).text.empty())
        return;
    if (!is_set) {
        const std::string reason = cluster_.switch_request.take();
        if (reason.empty()) return;
        log_notice("{} (cluster-coordinators auto)", reason);
    }
    changes_.add({.kind = LevelChange::Kind::set_coordinators, .coordinators = Coordinators::one});
}

std::optional<uint64_t> LevelChangeQueue::add(LevelChange change) {
    const std::lock_guard guard(mutex_);
    if (waiting_.size() >= kMaxWaiting) return std::nullopt;
    waiting_.push_back(std::move(change));
    return ended_ + waiting_.size();
}

std::optional<LevelChange> LevelChangeQueue::current() const {
    const std::lock_guard guard(mutex_);
    return waiting_.empty() ? std::nullopt : std::optional(waiting_.front());
}

void LevelChangeQueue::end_current(Result<void> outcome) {
    const std::lock_guard guard(mutex_);
    waiting_.pop_front();
    outcomes_.emplace(++ended_, std::move(outcome));
    if (outcomes_.size() > kKeptOutcomes) outcomes_.erase(outcomes_.begin());
}

std::optional<Result<void>> LevelChangeQueue::outcome(uint64_t number) const {
    const std::lock_guard guard(mutex_);
    if (number > ended_) return std::nullopt;
    const auto found = outcomes_.find(number);
    if (found != outcomes_.end()) return found->second;
    return Result<void>(fail(ErrorKind::not_found, "the outcome of the change is no longer known"));
}

}  // namespace torc
