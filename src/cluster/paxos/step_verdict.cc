#include "cluster/paxos/step_verdict.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "cluster/ring/level_steps.h"
#include "cluster/ring/ring.h"
#include "cluster/wire/node_id.h"

namespace torc {
namespace {

using StepKind = RingStep::Kind;
using Move = RingMove::Kind;

constexpr std::string_view kNeedsLevelSwitch = "keys have become linearizable meanwhile: try again";

StepVerdict done(std::string text) {
    return {StepVerdict::Kind::done, {}, std::move(text), false};
}

StepVerdict refused(std::string text, bool final) {
    return {StepVerdict::Kind::refused, {}, std::move(text), final};
}

StepVerdict verdict_of(Result<RingState> next) {
    if (!next) return refused(std::move(next.error().message), next.error().kind == ErrorKind::invalid);
    return {StepVerdict::Kind::possible, std::move(*next), {}, false};
}

bool moves(const RingState& ring, Move kind, NodeId subject) {
    return ring.move && ring.move->kind == kind && ring.move->subject == subject;
}

/// Whether `move`, which is not under way any more, was finished; otherwise it was aborted.
bool was_finished(const RingState& ring, const RingMove& move) {
    if (move.kind == Move::set_factor) return ring.replication_factor == move.replication_factor;
    const bool subject_stays = ring.member(move.subject) != nullptr;
    return move.kind == Move::leave ? !subject_stays : subject_stays;
}

bool is_barred(const RingState& ring, NodeId id) {
    return std::ranges::find(ring.barred, id) != ring.barred.end();
}

StepVerdict judge_end(const RingState& ring, const RingStep& step, const WishMemory& memory) {
    if (step.of_epoch == ring.epoch) {
        if (!ring.move) return refused(fmt::format("no move is under way in epoch {}", ring.epoch), true);
        if (step.kind == StepKind::finish && !ring.linearizable.empty() && !ring.move->is_joint)
            return refused("a move of linearizable keys has to become joint before it is finished", true);
        return verdict_of(step.kind == StepKind::finish ? finish_move(ring) : abort_move(ring));
    }
    if (step.of_epoch > ring.epoch)
        return refused(
            fmt::format("epoch {} has not been reached: the current epoch is {}", step.of_epoch, ring.epoch),
            false);
    if (!memory.move)
        return refused(fmt::format("epoch {} is over: the current epoch is {}", step.of_epoch, ring.epoch),
                       true);
    if (moves(ring, memory.move->kind, memory.move->subject))
        return refused(
            fmt::format("the ring changed since epoch {} (it is {} now), and the move is still in progress",
                        step.of_epoch, ring.epoch),
            true);
    const bool finished = was_finished(ring, *memory.move);
    std::string text =
        fmt::format("the move of epoch {} was {}", step.of_epoch, finished ? "finished" : "aborted");
    return finished == (step.kind == StepKind::finish) ? done(std::move(text)) : refused(std::move(text), true);
}

StepVerdict judge_arrival(const RingState& ring, const RingStep& step) {
    const NodeId id = step.member.id;
    if (is_barred(ring, id))
        return refused(fmt::format("{} was removed by force and may not come back", node_name(id)), true);
    // The node was checked against the linearizable keys and the databases of that epoch. It asks again.
    if (step.of_epoch != 0 && step.of_epoch != ring.epoch && ring.member(id) == nullptr &&
        (ring.has_used_levels() || ring.has_used_swaps() || ring.has_used_colocation()))
        return refused(fmt::format("the ring has changed since {} asked to join", node_name(id)), true);
    if (step.kind == StepKind::join) {
        if (moves(ring, Move::join, id)) return done(fmt::format("{} is joining", node_name(id)));
        const bool stays_spare = step.may_be_spare && ring.takes_spares(step.member.datacenter);
        if (ring.member(id) != nullptr && !moves(ring, Move::replace, id) && (stays_spare || !ring.is_spare(id)))
            return done(fmt::format("{} is a member", node_name(id)));
        return verdict_of(stays_spare ? add_spare(ring, step.member) : begin_join(ring, step.member));
    }
    if (moves(ring, Move::replace, id) && ring.move->replaced == step.node)
        return done(fmt::format("{} is replacing {}", node_name(id), node_name(step.node)));
    if (!ring.move && ring.member(id) != nullptr && ring.member(step.node) == nullptr)
        return done(fmt::format("{} is a member and {} is not", node_name(id), node_name(step.node)));
    return verdict_of(begin_replace(ring, step.member, step.node));
}

StepVerdict judge_departure(const RingState& ring, const RingStep& step, const WishMemory& memory) {
    const bool member = ring.member(step.node) != nullptr;
    if (step.kind == StepKind::force_remove) {
        if (!member && is_barred(ring, step.node))
            return done(fmt::format("{} was removed", node_name(step.node)));
        return verdict_of(force_remove(ring, step.node));
    }
    if (moves(ring, Move::leave, step.node)) return done(fmt::format("{} is leaving", node_name(step.node)));
    if (!member && memory.was_member)
        return done(fmt::format("{} is no longer a member", node_name(step.node)));
    if (step.of_epoch != 0 && step.of_epoch != ring.epoch)
        return refused(fmt::format("epoch {} is over: the current epoch is {}", step.of_epoch, ring.epoch),
                       true);
    return verdict_of(begin_leave(ring, step.node));
}

StepVerdict judge_replication(const RingState& ring, const RingStep& step) {
    if (ring.next_factor() == step.replication_factor)
        return done(fmt::format("the replication factor is set to {}", step.replication_factor));
    // The proposer has checked that the members of that epoch can read the move.
    if (step.of_epoch != 0 && step.of_epoch != ring.epoch)
        return refused(fmt::format("the ring has changed since epoch {}", step.of_epoch), true);
    return verdict_of(begin_factor_change(ring, step.replication_factor));
}

StepVerdict judge_coordination(const RingState& ring, const RingStep& step) {
    if (const auto checked = ring.check_coordinators(step.coordinators); !checked)
        return refused(checked.error().message, true);
    if (ring.regroups_with(step.coordinators)) return refused(std::string(kNeedsLevelSwitch), true);
    if (ring.coordinators == step.coordinators)
        return done(step.coordinators == Coordinators::one ? "one node coordinates" : "all nodes coordinate");
    if (ring.move && ring.mode() != RingMode::provisional)  // see judge_switch()
        return refused("a move is under way; finish or abort it first", false);
    RingState next = next_epoch(ring);
    next.coordinators = step.coordinators;
    return {StepVerdict::Kind::possible, std::move(next), {}, false};
}

/// A move is no obstacle: every owner holds every shard before and after it, so only their order changes.
StepVerdict judge_switch(const RingState& ring, NodeId coordinator) {
    if (ring.coordinators == Coordinators::one) return done("one node coordinates");
    if (!ring.may_switch_to_one())
        return refused("the ring can no longer switch to one coordinator by itself", true);
    if (ring.regroups_with(Coordinators::one)) return refused(std::string(kNeedsLevelSwitch), true);
    RingState next = next_epoch(ring);
    next.coordinators = Coordinators::one;
    if (const auto preferred = make_first_owner(next, coordinator)) next.tokens = preferred->tokens;
    return {StepVerdict::Kind::possible, std::move(next), {}, false};
}

StepVerdict judge_first_owner(const RingState& ring, const RingStep& step) {
    const RingTable table(ring);
    if (!table.owners(0).empty() && table.owners(0).front() == step.node) return done("the primary has moved");
    Result<RingState> next = make_first_owner(ring, step.node);
    if (!next) return refused("the primary stays: " + next.error().message, true);
    return {StepVerdict::Kind::possible, std::move(*next), {}, false};
}

StepVerdict with_colocation(RingState ring, Colocation next) {
    ++ring.epoch;
    ring.colocation = std::move(next);
    return verdict_of(std::move(ring));
}

/// Keys move by transactions, within one datacenter.
bool strands_moving_keys(const RingState& ring, const RingState& next) {
    const Coordinators setting = next.level_switch ? next.level_switch->coordinators : next.coordinators;
    return ring.colocation.moves_keys() && (setting != ring.coordinators || next.has_several_datacenters());
}

/// The proposer has checked the members under `of_epoch`, which says nothing about another ring.
StepVerdict judge_level_step(const RingState& ring, const RingStep& step) {
    if (step.of_epoch != ring.epoch)
        return refused(fmt::format("the ring has changed since epoch {}", step.of_epoch), true);
    if (step.kind == StepKind::make_joint) return verdict_of(make_move_joint(ring));
    if (step.kind == StepKind::begin_switch) return verdict_of(begin_level_switch(ring, step.levels));
    if (step.kind == StepKind::begin_swap) return verdict_of(begin_swap(ring, step.swap));
    if (step.kind == StepKind::set_colocation) return with_colocation(ring, step.colocation);
    if (ring.announces_rules())
        return with_colocation(ring, step.kind == StepKind::finish_switch ? ring.colocation.advanced()
                                                                          : ring.colocation.reversed());
    if (ring.next_swap) return verdict_of(end_swap(ring, step.kind == StepKind::finish_switch));
    return verdict_of(step.kind == StepKind::finish_switch ? finish_level_switch(ring, step.now_ms)
                                                           : abort_level_switch(ring));
}

StepVerdict judge_by_kind(const RingState& ring, const RingStep& step, const WishMemory& memory) {
    switch (step.kind) {
        case StepKind::join:
        case StepKind::replace:
            return judge_arrival(ring, step);
        case StepKind::leave:
        case StepKind::force_remove:
            return judge_departure(ring, step, memory);
        case StepKind::finish:
        case StepKind::abort:
            return judge_end(ring, step, memory);
        case StepKind::set_replication:
            return judge_replication(ring, step);
        case StepKind::set_coordination:
            return judge_coordination(ring, step);
        case StepKind::make_first:
            return judge_first_owner(ring, step);
        case StepKind::switch_to_one:
            return judge_switch(ring, step.node);
        case StepKind::end_provisional:
            if (ring.mode() != RingMode::provisional) return done("the ring is not provisional");
            return judge_coordination(ring, {.coordinators = Coordinators::automatic});
        case StepKind::make_joint:
        case StepKind::begin_switch:
        case StepKind::begin_swap:
        case StepKind::set_colocation:
        case StepKind::finish_switch:
        case StepKind::abort_switch:
            return judge_level_step(ring, step);
    }
    return refused("unknown step", true);
}

}  // namespace

void WishMemory::note(const RingState& ring, const RingStep& step) {
    if (step.kind == StepKind::leave || step.kind == StepKind::force_remove)
        was_member = was_member || ring.member(step.node) != nullptr;
    if ((step.kind == StepKind::finish || step.kind == StepKind::abort) && step.of_epoch == ring.epoch)
        move = ring.move;
}

StepVerdict judge_step(const RingState& ring, const RingStep& step, const WishMemory& memory) {
    StepVerdict verdict = judge_by_kind(ring, step, memory);
    if (verdict.kind != StepVerdict::Kind::possible) return verdict;
    RingState& next = verdict.next;
    if (next.coordinators == Coordinators::provisional &&
        (!step.may_be_provisional || !next.obstacle_to_provisional().empty()))
        next.coordinators = Coordinators::automatic;
    // Members prepare a switch under one epoch, so the next step has to end it.
    if (ring.is_switching() && next.is_switching()) return refused(ring.describe_switch(), false);
    if (strands_moving_keys(ring, next)) return refused(std::string(kKeysAreMoving), false);
    if (next.has_one_group && !next.allows_one_group(next.coordinators))
        return refused("the linearizable keys form one group, so every owner has to hold every key", true);
    return verdict;
}

std::vector<NodeId> ring_voters(const RingState& ring) {
    std::vector<NodeId> voters;
    for (const RingMember& member : ring.members) {
        if (moves(ring, Move::join, member.id) || moves(ring, Move::replace, member.id)) continue;
        voters.push_back(member.id);
    }
    return voters;
}

}  // namespace torc
