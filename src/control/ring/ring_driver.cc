#include "control/ring/ring_driver.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <utility>

#include "base/io/log.h"
#include "cluster/paxos/step_verdict.h"
#include "control/levels/joint_move.h"
#include "keyspace/cluster_state/replica_disks.h"

namespace torc {
namespace {

constexpr int64_t kTendMs = 250;
/// A move is aborted when a node that gains shards is down for so long.
constexpr int64_t kGiveUpJoinerMs = 30'000;

/// True if the ring's move needs a member that has long been down. That member can't be replaced while
/// the move runs.
bool waits_for_lost_member(const ControlState& state, const RingState& ring) {
    return ring.move && std::ranges::any_of(ring.members, [&](const RingMember& member) {
               const Member* const known = state.membership.find(member.id);
               return known != nullptr && known->liveness == Liveness::down &&
                      state.now_ms() - known->since_ms > kGiveUpJoinerMs &&
                      (ring.changes_factor() || !RingTable(ring).gained(member.id).empty());
           });
}

bool copies_shards(const RingState& ring) {
    const RingTable table(ring);
    return std::ranges::any_of(ring.members,
                               [&](const RingMember& member) { return !table.gained(member.id).empty(); });
}

void log_switch_to_one(const RingState& ring) {
    if (RingTable(ring).traits().has_one_coordinator)
        log_notice(
            "The ring has switched to one coordinator for all slots. TORC.RING COORDINATORS ALL undoes that");
    else
        log_notice("The ring is set to one coordinator. That takes effect once each node holds every key");
}

/// Any cause other than the ring's shape is logged by the node that proposes the step.
void log_end_of_provisional(const RingState& ring) {
    const std::string_view obstacle = ring.obstacle_to_provisional();
    log_notice("The ring is no longer provisional{}{}. Each node coordinates its share of the slots",
               obstacle.empty() ? "" : ", because ", obstacle);
}

void log_coordination(const RingState& before, const RingState& after) {
    const bool has_one = after.coordinators == Coordinators::one;
    if (has_one && before.coordinators != Coordinators::one) log_switch_to_one(after);
    if (!has_one && before.mode() == RingMode::provisional && after.mode() != RingMode::provisional)
        log_end_of_provisional(after);
    for (const RingMember& member : after.members)
        if (has_one && after.is_spare(member.id) && !before.is_spare(member.id))
            log_warning("Node {} has {} a spare. {}", node_name(member.id),
                        before.member(member.id) == nullptr ? "joined as" : "become", kHowToShard);
    if (has_one && after.move && after.move->kind == RingMove::Kind::join && !before.move &&
        before.takes_spares(after.member(after.move->subject)->datacenter)) {
        log_warning(
            "Node {} can't join as a spare, because a node runs an older release. Commands over several "
            "slots will get CROSSSLOT until it is drained",
            node_name(after.move->subject));
    }
}

void log_factor(const RingState& before, const RingState& after, const ControlSettings& settings) {
    const uint32_t factor = after.replication_factor;
    if (after.changes_factor() && !before.changes_factor())
        log_notice("The replication factor is changing from {} to {}", factor, after.next_factor());
    if (after.cluster_id == 0 || (before.cluster_id != 0 && before.replication_factor == factor)) return;
    if (before.cluster_id != 0) log_notice("The replication factor is now {}", factor);
    if (settings.is_factor_given && settings.replication_factor != factor)
        log_warning(
            "replication-factor {0} is ignored, because this cluster's factor is {1}. Correct the directive, "
            "or "
            "run TORC.RING REPLICATION-FACTOR {0}",
            settings.replication_factor, factor);
}

void log_colocation(const Colocation& before, const Colocation& after) {
    for (const ColocationRule& rule : before.rules.all())
        if (after.rules.covering(rule.keys) == nullptr)
            log_notice("Keys {:?} are no longer co-located", rule.keys.written());
    for (const ColocationRule& rule : after.rules.all())
        if (const ColocationRule* const earlier = before.rules.covering(rule.keys);
            earlier == nullptr || *earlier != rule)
            log_notice("Keys {:?} are co-located in slot {}", rule.keys.written(), rule.slot);
    if (before.moves_keys() && !after.moves_keys()) log_notice("All keys have moved to their new slots");
}

void log_levels(const RingState& before, const RingState& after) {
    if (after.level_switch && !before.level_switch)
        log_notice("Commands wait while their keys change their level or their group");
    if (after.linearizable == before.linearizable && after.has_one_group == before.has_one_group) return;
    if (after.linearizable.empty()) return log_notice("No keys are linearizable any more");
    log_notice("Linearizable prefixes: {}, in {}", after.linearizable.prefixes.size(),
               after.has_one_group ? "one group" : "one group per shard");
}

}  // namespace

void RingDriver::on_tick() {
    switch_if_wanted();
    end_provisional_if_wanted();
    poll_levels();
    if (state_.now_ms() < next_tend_ms_) return;
    next_tend_ms_ = state_.now_ms() + kTendMs;
    tend_move();
    poll_tombstones();
    request_switch_for_sentinel();
}

void RingDriver::on_ring_adopted(const RingState& before) {
    const RingState& ring = state_.ring();
    if (ring.cluster_id != 0)
        log_notice("Ring epoch {}: {} members{}", ring.epoch, ring.members.size(),
                   ring.move ? ", moving" : "");
    log_levels(before, ring);
    log_factor(before, ring, state_.settings);
    if (before.cluster_id == ring.cluster_id) log_coordination(before, ring);
    if (before.cluster_id == ring.cluster_id && ring.last_swap && before.last_swap != ring.last_swap) {
        log_notice("Databases {} and {} have been swapped", ring.last_swap->first, ring.last_swap->second);
        cluster_.swaps.note_adopted(state_.clock.wall_ms(), ring);
    }
    if (before.cluster_id == ring.cluster_id && before.colocation != ring.colocation) {
        log_colocation(before.colocation, ring.colocation);
        cluster_.swaps.note_adopted(state_.clock.wall_ms(), ring);
    }
    if (draining_ && ring.cluster_id != 0 && ring.member(cluster_.self) == nullptr) {
        draining_ = false;
        log_notice("This node is drained: it no longer holds any shard");
        state_.keeper.note("drained");
    }
}

// ---- moves

bool RingDriver::leads() const {
    const auto topology = cluster_.topology();
    const ReplicaDisks disks(*topology, cluster_);
    const RingState& ring = state_.ring();
    for (const RingMember& member : ring.members) {
        // A node that is being added can't tell whether it is absent.
        if (ring.move && ring.move->adds_owner() && ring.move->subject == member.id) continue;
        if (member.id == cluster_.self) return true;
        const Member* known = state_.membership.find(member.id);
        if (disks.state_of(member.id) >= DiskState::stalled) continue;  // it can't sync a proposal
        // A member that can't take the present ring, as when its disk is full, doesn't count.
        if (known != nullptr && known->liveness == Liveness::alive && known->facts.ring_epoch >= ring.epoch)
            return false;
    }
    return false;
}

/// Shards of which that member has to get data before the move may end: those it will own, and those of which
/// it will keep more keys than now (key_placement.h). The latter only while it's there: who has the keys
/// hands them over when it's back.
std::vector<ShardId> RingDriver::to_be_filled(const RingTable& table, NodeId member) const {
    std::vector<ShardId> shards = table.gained(member);
    const Member* const known = state_.membership.find(member);
    const bool is_here = member == cluster_.self || (known != nullptr && known->liveness != Liveness::down);
    if (cluster_.placement.is_plain() || !is_here) return shards;
    for_each_shard(table.owned(member) & table.next_owned(member), [&](ShardId shard) {
        if (table.rank(table.next_owners(shard), member) < table.rank(table.owners(shard), member))
            shards.push_back(shard);
    });
    return shards;
}

bool RingDriver::move_is_complete(const RingState& ring) const {
    const RingTable& table = *cluster_.topology()->ring;
    if (table.epoch() != ring.epoch || !groups_have_moved(table) || factor_preparation_.holds_up(ring))
        return false;
    for (const RingMember& member : ring.members) {
        const std::vector<ShardId> gained = to_be_filled(table, member.id);
        if (gained.empty()) continue;
        if (member.id == cluster_.self) {
            if (!std::ranges::all_of(gained, [&](ShardId shard) { return cluster_.settled(shard); }))
                return false;
            continue;
        }
        const Member* known = state_.membership.find(member.id);
        if (known == nullptr || known->facts.ring_epoch != ring.epoch) return false;
        const ShardSet unsettled = shard_set_of(known->facts.unsettled);
        if (std::ranges::any_of(gained, [&](ShardId shard) { return unsettled[shard]; })) return false;
    }
    return true;
}

void RingDriver::drain(bool force) {
    is_drain_forced_ = force || (draining_ && is_drain_forced_);
    draining_ = true;
}

/// Returns false if the drain has to wait, or is given up.
bool RingDriver::begin_drain() {
    const RingState& ring = state_.ring();
    const RingStep step =
        drain_step(ring, cluster_.self, std::bind_front(&MajorityGuard::presence_of, &guard_));
    const StepVerdict verdict = judge_step(ring, step, {});
    // As when all nodes were drained at once. The order must not wait for a node that joins much later.
    if (ring.members.size() == 1) {
        state_.keeper.note("This node can't be drained: " + verdict.text);
        draining_ = false;
        return false;
    }
    if (const auto loss = is_drain_forced_ ? std::nullopt : guard_.loss_by(step)) {
        state_.keeper.note_once("The drain waits: " + loss->text);
        return false;
    }
    if (waits_for_lost_member(state_, verdict.next)) {
        state_.keeper.note_once("The drain waits for a member that is down: start it or replace it");
        return false;
    }
    state_.keeper.propose(step);
    return true;
}

bool RingDriver::is_own_drain(const RingState& ring) const {
    if (!draining_ || !ring.move) return false;
    return (ring.move->kind == RingMove::Kind::leave ? ring.move->subject : ring.move->replaced) ==
           cluster_.self;
}

/// Aborts a leave whose next replicas have lost their majority, since writes need them during the move. While
/// the leaver is up, it decides, because only it knows whether it was forced. It begins again when it can.
bool RingDriver::stop_harmful_leave(const RingState& ring) {
    if (!ring.move || ring.move->kind != RingMove::Kind::leave) return false;
    const bool decides = ring.move->subject == cluster_.self
                             ? !(draining_ && is_drain_forced_)
                             : !state_.is_alive(ring.move->subject) && leads();
    const auto loss = decides ? guard_.loss_by_move() : std::nullopt;
    // A mere suspicion is no reason to waste what has been copied.
    if (!loss || (!loss->is_certain && copies_shards(ring))) return false;
    log_warning("Node {} can't leave now, because {}: aborting", node_name(ring.move->subject), loss->text);
    state_.keeper.propose({.kind = RingStep::Kind::abort, .of_epoch = ring.epoch});
    return true;
}

void RingDriver::tend_move() {
    const RingState& ring = state_.ring();
    if (ring.cluster_id == 0 || ring.is_switching() || state_.keeper.is_busy() || stop_stranded_move(ring) ||
        stop_harmful_leave(ring))
        return;
    if (draining_ && !ring.move && ring.member(cluster_.self) != nullptr && begin_drain()) return;
    if (ring.move && (leads() || (is_own_drain(ring) && is_drain_forced_)))
        end_move(ring);
    else if (leads())
        promote_spare();
}

/// One of the members sees to it that a move ends: finished when every gained shard is filled and no majority
/// is lost by that, aborted when the one who comes is gone. A node that is drained by force finishes its
/// move.
void RingDriver::end_move(const RingState& ring) {
    RingStep step{.of_epoch = ring.epoch};
    const int64_t ms = state_.now_ms();
    const Member* subject = state_.membership.find(ring.move->subject);
    // One that was forgotten isn't listened to, whatever it does.
    if (subject != nullptr || unknown_in_epoch_ != ring.epoch) unknown_since_ms_ = ms;
    if (subject == nullptr) unknown_in_epoch_ = ring.epoch;
    const bool is_down = subject != nullptr && subject->liveness == Liveness::down;
    const int64_t gone_since_ms = is_down ? subject->since_ms : unknown_since_ms_;
    const bool is_complete =
        move_is_complete(ring) && ((is_own_drain(ring) && is_drain_forced_) || !guard_.loss_by_finishing());
    if (is_complete && !ring.linearizable.empty() && !ring.move->is_joint) {
        step.kind = RingStep::Kind::make_joint;
        log_notice("The coming owners are in sync: they get a vote in their groups");
    } else if (is_complete) {
        // The present replicas have heard of the move by now. The next ones know nothing of their read
        // leases and their backing.
        static_assert(BackingPromises::kShortPromiseMs >= ReadLeases::kPromiseMs);
        if (std::exchange(complete_in_epoch_, ring.epoch) != ring.epoch) complete_since_ms_ = ms;
        if (ms < complete_since_ms_ + BackingPromises::kShortPromiseMs) return;
        step.kind = RingStep::Kind::finish;
        log_notice("All moving shards have been transferred: finishing epoch {}", ring.epoch);
    } else if (ring.move->adds_owner() && ms - gone_since_ms > kGiveUpJoinerMs) {
        step.kind = RingStep::Kind::abort;
        log_warning("Node {} went down while shards were being moved to it: aborting",
                    node_name(ring.move->subject));
    } else if (!ring.move->adds_owner() && waits_for_lost_member(state_, ring)) {
        step.kind = RingStep::Kind::abort;
        log_warning("A member that the move needs is down while {}: aborting", ring.move->describe());
    } else {
        return;
    }
    state_.keeper.propose(step);
}

void RingDriver::poll_tombstones() {
    const auto excess = tombstone_limit_.look();
    if (!excess || state_.keeper.is_busy()) return;
    const std::string trouble =
        fmt::format("{} bytes of tombstones wait for node {}, which is down (tombstone-limit)", excess->bytes,
                    node_name(excess->absent));
    if (!excess->obstacle.empty()) {
        tombstones_stay_.say(fmt::format("{}. It stays a member, because {}: start it or replace it", trouble,
                                         excess->obstacle));
        return;
    }
    log_warning("{}: removing it from the ring. It can come back with its own id in cluster-replace",
                trouble);
    state_.keeper.propose(
        {.kind = RingStep::Kind::leave, .node = excess->absent, .of_epoch = state_.ring().epoch});
}

// ---- coordinators and spares

void RingDriver::set_coordinators(Coordinators coordinators) {
    RingStep step{.kind = RingStep::Kind::set_coordination, .coordinators = coordinators};
    if (const Member* const old = state_.member_older_than(bus_since::kOneCoordinator);
        old != nullptr && coordinators == Coordinators::one) {
        return state_.keeper.note(fmt::format("node {} has to be upgraded before one node can coordinate",
                                              node_name(old->facts.id)));
    }
    if (coordinators == Coordinators::all && state_.member_older_than(bus_since::kSpares) != nullptr) {
        step.coordinators = Coordinators::automatic;
        state_.keeper.note(
            "An older node can't store the choice of ALL: repeat it when all nodes are upgraded");
    }
    if (state_.ring().mode() == RingMode::provisional)
        log_notice("An operator has run TORC.RING COORDINATORS on a provisional ring");
    state_.keeper.propose(step);
}

void RingDriver::make_primary(NodeId id) {
    log_notice("Manual failover to node {}", node_name(id));
    state_.keeper.propose({.kind = RingStep::Kind::make_first, .node = id});
}

/// It waits until all members are linked, because only a link tells whether a member runs an older release.
void RingDriver::request_switch_for_sentinel() {
    if (state_.settings.sentinel_port == 0 || !cluster_.switch_request.is_allowed()) return;
    const RingState& ring = state_.ring();
    if (ring.member(cluster_.self) == nullptr || ring.move || ring.is_switching() ||
        !ring.may_switch_to_one())
        return;
    const auto can_switch = [&](const RingMember& member) {
        return member.id == cluster_.self ||
               (state_.is_alive(member.id) && state_.links.version(member.id) >= bus_since::kSpares);
    };
    if (std::ranges::all_of(ring.members, can_switch))
        cluster_.switch_request.make_because("Clients of the sentinel-port expect one primary");
}

void RingDriver::switch_if_wanted() {
    // With linearizable keys the LevelSwitcher takes the request.
    if (state_.keeper.is_busy() || cluster_.topology()->ring->has_levels()) return;
    const std::string reason = cluster_.switch_request.take();
    if (reason.empty() || !state_.ring().may_switch_to_one() ||
        state_.member_older_than(bus_since::kSpares) != nullptr)
        return;
    log_notice("{} (cluster-coordinators auto)", reason);
    RingStep step{.kind = RingStep::Kind::switch_to_one};
    // The application that needs the switch is connected here. Sentinel clients know their primary already.
    if (state_.settings.sentinel_port == 0) step.node = cluster_.self;
    state_.keeper.propose(step);
}

/// A clause that says why this node's directives need all nodes to coordinate; empty if they don't.
std::string_view RingDriver::directive_against_provisional() const {
    if (!cluster_.switch_request.is_allowed()) return "This node has cluster-coordinators all";
    if (!cluster_.placement.is_plain()) return "A key-policy has its own replication factor";
    if (state_.settings.evicts_keys && state_.settings.evicts_keys())
        return "The maxmemory-policy evicts keys";
    return {};
}

void RingDriver::end_provisional_if_wanted() {
    const RingState& ring = state_.ring();
    if (ring.coordinators != Coordinators::provisional || ring.member(cluster_.self) == nullptr)
        return cause_of_end_.clear();
    if (cause_of_end_.empty()) cause_of_end_ = directive_against_provisional();
    if (cause_of_end_.empty() || state_.keeper.is_busy() || ring.is_switching()) return;
    log_notice("{}, so all nodes will coordinate", std::exchange(cause_of_end_, {}));
    state_.keeper.propose({.kind = RingStep::Kind::end_provisional});
}

/// A spare gets its share when an owner has left the ring, or when the ring is to be sharded.
void RingDriver::promote_spare() {
    const RingState& ring = state_.ring();
    const auto spare = std::ranges::find_if(ring.members, [&](const RingMember& member) {
        return ring.is_spare(member.id) && !ring.takes_spares(member.datacenter) &&
               state_.is_alive(member.id);
    });
    if (spare == ring.members.end()) return;
    const RingStep step{.kind = RingStep::Kind::join, .member = *spare};
    if (const auto loss = guard_.loss_by(step))
        return state_.keeper.note_once("The spares wait for their share of the keys: " + loss->text);
    log_notice("Spare node {} is given a share of the keys", node_name(spare->id));
    state_.keeper.propose(step);
}

// ---- linearizable keys

void RingDriver::poll_levels() {
    const int64_t now_ms = state_.now_ms();
    if (state_.ring().is_switching() && state_.keeper.uses_unsynced_ring())
        step_reports_.own(state_.ring()).failure = "can't sync the ring to its disk";
    std::optional<RingStep> step = level_switcher_.on_tick(now_ms, !state_.keeper.is_busy());
    const std::shared_ptr<const RingTable> table = cluster_.topology()->ring;
    const RingState& ring = table->state();
    if (ring.member(cluster_.self) == nullptr) return;
    check_level_directive(ring);
    const bool moves_groups = ring.move && !ring.linearizable.empty();
    if (moves_groups) {
        ShardSet& ready = step_reports_.own(ring).groups;
        ready |= groups_ready_to_move(*state_.settings.level_host, *table, moving_groups(*table) & ~ready);
    }
    factor_preparation_.on_tick(now_ms);
    if (auto ending = key_moves_.on_tick(!step && !state_.keeper.is_busy())) step = std::move(ending);
    // The report goes first, so that a failure is known by the time of the abort.
    if (moves_groups || ring.changes_factor() || ring.is_switching() || ring.colocation.moves_keys())
        state_.links.send(ControlFrame::step_report, step_reports_.take_outgoing(ring, now_ms));
    if (!step) return;
    step->now_ms = state_.clock.wall_ms();
    state_.keeper.propose(*step);
}

/// Aborts a move, or ends a drain, that a stranded shard would hold up for good. Returns false if there is
/// none.
bool RingDriver::stop_stranded_move(const RingState& ring) {
    if ((!ring.move && !draining_) || cluster_.topology()->ring->epoch() != ring.epoch) return false;
    const std::string obstacle = obstacle_to_moving(cluster_, state_.now_ms());
    if (obstacle.empty()) return false;
    if (!ring.move) {
        state_.keeper.note("This node can't be drained: " + obstacle);
        draining_ = false;
        return true;
    }
    state_.keeper.note_once("The move is aborted: " + obstacle);
    if (ring.move->adds_owner()) state_.links.send(ring.move->subject, ControlFrame::join_refusal, obstacle);
    state_.keeper.propose({.kind = RingStep::Kind::abort, .of_epoch = ring.epoch});
    return true;
}

void RingDriver::check_level_directive(const RingState& ring) {
    if (std::exchange(checked_cluster_id_, ring.cluster_id) == ring.cluster_id) return;
    if (!state_.settings.is_linearizable || ring.linearizable.covers_all()) return;
    log_notice(
        "cluster-linearizable is ignored, because this cluster exists already and has leaderless keys. Use "
        "TORC.RING LINEARIZABLE ADD");
}

/// True if the consensus groups allow the move's next step.
bool RingDriver::groups_have_moved(const RingTable& table) const {
    const RingState& ring = table.state();
    return ring.linearizable.empty() || (moving_groups(table) & ~step_reports_.ready_groups(ring)).none();
}

}  // namespace torc
