// Rings with linearizable keys: their encoding, the joint step of a move, and level switches.
#include "cluster/ring/level_steps.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "cluster/paxos/agreement_state.h"
#include "cluster/paxos/step_verdict.h"
#include "cluster/ring/token_allocator.h"
#include "tests/cluster/ring/ring_measures.h"

namespace torc {
namespace {
namespace level_steps_test {

using Kind = RingStep::Kind;

RingMember node(NodeId id) {
    return {id, "dc", "r", 16};
}

/// Takes one step. Each ring must survive its encoding, and one group must have one order of owners.
RingState after(const RingState& ring, RingStep step) {
    step.of_epoch = ring.epoch;
    const StepVerdict verdict = judge_step(ring, step, {});
    EXPECT_EQ(verdict.kind, StepVerdict::Kind::possible) << verdict.text;
    EXPECT_EQ(decode_ring(encode_ring(verdict.next)).value_or(RingState{}), verdict.next);
    EXPECT_TRUE(!verdict.next.has_one_group || RingTable(verdict.next).traits().has_one_coordinator);
    return verdict.next;
}

bool is_refused(const RingState& ring, RingStep step) {
    if (step.of_epoch == 0) step.of_epoch = ring.epoch;
    return judge_step(ring, step, {}).kind == StepVerdict::Kind::refused;
}

RingStep step_of(Kind kind) {
    return {kind, {}};
}

RingState moved(RingState ring) {
    if (!ring.move) return ring;
    if (!ring.linearizable.empty()) ring = after(ring, step_of(Kind::make_joint));
    return after(ring, step_of(Kind::finish));
}

RingState grown(RingState ring, NodeId members) {
    for (NodeId id = 2; id <= members; ++id) ring = moved(after(ring, {Kind::join, node(id)}));
    return ring;
}

RingState linearizable(NodeId members, Coordinators coordinators = Coordinators::automatic) {
    return grown(found_linearizable_ring(7, 3, node(1), coordinators), members);
}

RingState leaderless(NodeId members, Coordinators coordinators = Coordinators::automatic) {
    return grown(found_ring(7, 3, node(1), coordinators), members);
}

RingState switching(const RingState& ring, std::vector<std::string> prefixes, Coordinators coordinators) {
    RingStep step = step_of(Kind::begin_switch);
    step.levels = {{std::move(prefixes)}, coordinators};
    return after(ring, step);
}

RingState switched(const RingState& ring, std::vector<std::string> prefixes, Coordinators coordinators) {
    return after(switching(ring, std::move(prefixes), coordinators), step_of(Kind::finish_switch));
}

TEST(LinearizableRing, IsFoundedWithOneGroupUnlessAllCoordinate) {
    const RingState one = linearizable(1), sharded = linearizable(1, Coordinators::all);
    EXPECT_TRUE(one.linearizable.covers_all() && one.has_one_group);
    EXPECT_EQ(one.coordinators, Coordinators::one);
    EXPECT_EQ(one.groups_since, 1U);
    EXPECT_TRUE(sharded.linearizable.covers_all() && !sharded.has_one_group);
    EXPECT_EQ(decode_ring(encode_ring(sharded)).value_or(RingState{}), sharded);
}

TEST(LinearizableRing, AMoveIsFinishedOnlyWhenJointAndAbortedFromBothStages) {
    const RingState three = linearizable(3, Coordinators::all);
    for (const RingStep& step :
         {RingStep{Kind::join, node(4)}, RingStep{Kind::leave, {}, 2}, RingStep{Kind::replace, node(4), 2}}) {
        const RingState begun = after(three, step), joint = after(begun, step_of(Kind::make_joint));
        EXPECT_TRUE(is_refused(begun, step_of(Kind::finish)));
        EXPECT_EQ(after(joint, step_of(Kind::finish)).tokens, begun.move->tokens);
        for (const RingState& ring : {begun, joint}) {
            RingState aborted = after(ring, step_of(Kind::abort));
            aborted.epoch = three.epoch;
            EXPECT_EQ(aborted, three);
        }
    }
    EXPECT_TRUE(is_refused(after(leaderless(2), {Kind::join, node(3)}), step_of(Kind::make_joint)));
}

TEST(LinearizableRing, AnAbortThatLostToTheJointStepIsNotTakenForDone) {
    const RingState begun = after(linearizable(3), {Kind::leave, {}, 2});
    const RingStep abort{Kind::abort, {}, 0, begun.epoch};
    WishMemory memory;
    memory.note(begun, abort);
    EXPECT_EQ(judge_step(after(begun, step_of(Kind::make_joint)), abort, memory).kind,
              StepVerdict::Kind::refused);
}

TEST(LinearizableRing, AForcedRemovalTakesBackTheJointStepAndASwitch) {
    const RingState four = linearizable(4, Coordinators::all);
    const RingState joint = after(after(four, {Kind::join, node(5)}), step_of(Kind::make_joint));
    EXPECT_FALSE(after(joint, {Kind::force_remove, {}, 2}).move.value().is_joint);
    const RingState removed = after(switching(four, {}, Coordinators::all), {Kind::force_remove, {}, 2});
    EXPECT_TRUE(!removed.level_switch && removed.linearizable.covers_all());
}

TEST(LinearizableRing, OneGroupSurvivesSparesDatacentersAndManualFailover) {
    RingState ring = linearizable(5);
    EXPECT_TRUE(ring.is_spare(4) && ring.is_spare(5));
    ring = moved(after(ring, {Kind::replace, node(4), 1}));
    ring = after(ring, {Kind::make_first, {}, RingTable(ring).owners(0).back()});
    ring = moved(after(after(ring, {Kind::force_remove, {}, 2}), {Kind::join, node(5)}));
    ring = moved(after(ring, {Kind::join, {6, "far", "r", 16}}));
    EXPECT_TRUE(ring.has_one_group);
    EXPECT_EQ(ring.groups_since, 1U);
}

TEST(LinearizableRing, StepsThatWouldBreakTheGroupsAreRefused) {
    const RingState three = linearizable(3);
    RingStep owner{Kind::join, node(4)}, all = step_of(Kind::set_coordination);
    owner.may_be_spare = false;
    all.coordinators = Coordinators::all;
    for (const RingStep& step : {owner, all}) EXPECT_TRUE(is_refused(three, step));
    EXPECT_TRUE(
        is_refused(switched(leaderless(3), {"a"}, Coordinators::automatic), step_of(Kind::switch_to_one)));
    EXPECT_TRUE(is_refused(three, {Kind::join, node(4), 0, three.epoch - 1}));
}

RingState changing_factor(const RingState& ring, uint32_t factor) {
    return after(ring, {Kind::set_replication, {}, 0, 0, factor});
}

TEST(FactorChange, AShardedRingStaysBalanced) {
    RingState ring = leaderless(5);
    for (const uint32_t factor : {4U, 2U, 5U, 1U}) {
        const RingState begun = changing_factor(ring, factor);
        EXPECT_EQ(RingTable(begun).owners(9).size(), ring.replication_factor);
        EXPECT_EQ(RingTable(begun).next_owners(9).size(), factor);
        ring = moved(begun);
        EXPECT_EQ(ring.replication_factor, factor);
        EXPECT_LE(balance_of(ring).worst_over_mean, 1.05) << factor;
        EXPECT_EQ(encode_ring(ring).front(), 1) << "every release can read it";
    }
}

TEST(FactorChange, OneCoordinatorStaysAndEachDatacenterGetsSpares) {
    RingState ring = *make_first_owner(linearizable(3), 3);
    for (const NodeId id : {4, 5}) ring = moved(after(ring, {Kind::join, {id, "far", "r", 16}}));
    ring = moved(changing_factor(ring, 1));
    const RingTable table(ring);
    EXPECT_THAT(std::vector(table.owners(0).begin(), table.owners(0).end()), testing::ElementsAre(3, 4));
    EXPECT_TRUE(ring.is_spare(1) && ring.is_spare(2) && ring.is_spare(5));
    ring = changing_factor(ring, 2);
    EXPECT_FALSE(ring.move || ring.takes_spares("dc") || ring.takes_spares("far"));
}

TEST(OneCoordinator, IsTheFounderOrTheNodeThatAsksForTheSwitch) {
    for (const NodeId members : {2, 3}) EXPECT_EQ(RingTable(linearizable(members)).owners(0).front(), 1U);
    for (const NodeId id : {1, 2, 3}) {
        const RingTable table(after(leaderless(3), {Kind::switch_to_one, {}, id}));
        EXPECT_TRUE(table.traits().has_one_coordinator);
        EXPECT_EQ(table.owners(0).front(), id);
    }
    EXPECT_EQ(after(leaderless(3), step_of(Kind::switch_to_one)).tokens, leaderless(3).tokens);
}

TEST(FactorChange, AnAbortOrAForcedRemovalKeepsThePresentFactor) {
    const RingState begun = changing_factor(leaderless(3), 2);
    EXPECT_NE(begun.mode(), RingMode::undecided);
    for (const RingStep& step : {step_of(Kind::abort), RingStep{Kind::force_remove, {}, 2}})
        EXPECT_EQ(after(begun, step).next_factor(), 3U);
    for (const uint32_t invalid : {0U, 3U, 8U}) {
        RingState ring = begun;
        ring.move->replication_factor = invalid;
        EXPECT_FALSE(decode_ring(encode_ring(ring)));
    }
}

TEST(LevelSwitch, OnlyTheKeysThatChangeWait) {
    const RingState before = switched(leaderless(3), {"a", "b"}, Coordinators::automatic);
    const RingTable table(switching(before, {"a", "c"}, Coordinators::all));
    EXPECT_EQ(table.level_of("a1"), KeyLevel::linearizable);
    EXPECT_EQ(table.level_of("b1"), KeyLevel::switching);
    EXPECT_EQ(table.level_of("c1"), KeyLevel::switching);
    EXPECT_EQ(table.level_of("d1"), KeyLevel::leaderless);
    const RingTable regrouping(switching(before, {"a", "b"}, Coordinators::one));
    EXPECT_EQ(regrouping.level_of("a1"), KeyLevel::switching);
    EXPECT_EQ(regrouping.level_of("d1"), KeyLevel::leaderless);
}

TEST(LevelSwitch, KnowsItsDirection) {
    const RingState ring = switched(leaderless(3), {"ab"}, Coordinators::automatic);
    const auto direction = [&](std::vector<std::string> prefixes, Coordinators coordinators) {
        const RingState begun = switching(ring, std::move(prefixes), coordinators);
        return std::pair(switch_gains_keys(begun), switch_releases_keys(begun));
    };
    EXPECT_EQ(direction({"a", "ab"}, ring.coordinators), std::pair(true, false));
    EXPECT_EQ(direction({"ab", "abc"}, ring.coordinators), std::pair(false, false));
    EXPECT_EQ(direction({}, ring.coordinators), std::pair(false, true));
    EXPECT_EQ(direction({"ab"}, Coordinators::one), std::pair(false, true));
}

TEST(LevelSwitch, GroupsBeginWithTheFirstPrefixAndWithEachRegrouping) {
    const RingState first = switched(leaderless(3), {"a"}, Coordinators::automatic);
    EXPECT_EQ(first.groups_since, first.epoch);
    const RingState second = switched(first, {"a", "b"}, Coordinators::automatic);
    EXPECT_EQ(second.groups_since, first.epoch);
    const RingState one = switched(second, {"a", "b"}, Coordinators::one);
    EXPECT_TRUE(one.has_one_group && one.groups_since == one.epoch);
    const RingState none = switched(one, {}, Coordinators::one);
    EXPECT_TRUE(!none.has_one_group && none.has_used_levels());
    const RingState again = switched(none, {""}, Coordinators::one);
    EXPECT_TRUE(again.has_one_group && again.groups_since == again.epoch);
    EXPECT_FALSE(switched(leaderless(4), {""}, Coordinators::one).has_one_group);
}

TEST(LevelSwitch, TheRingRemembersWhenKeysLastBecameLeaderless) {
    RingStep finish = step_of(Kind::finish_switch);
    finish.now_ms = 5000;
    const RingState ring = linearizable(1);
    EXPECT_EQ(after(switching(ring, {""}, Coordinators::all), finish).released_ms, 0);
    const RingState released = after(switching(ring, {"a"}, Coordinators::one), finish);
    EXPECT_EQ(released.released_ms, 5000);
    finish.now_ms = 4000;
    EXPECT_EQ(after(switching(released, {}, Coordinators::one), finish).released_ms, 5000);
}

TEST(LevelSwitch, ExcludesOtherSteps) {
    const RingState ring = switching(leaderless(3), {"a"}, Coordinators::automatic);
    for (const RingStep& step :
         {RingStep{Kind::join, node(4)}, RingStep{Kind::leave, {}, 2}, step_of(Kind::switch_to_one),
          step_of(Kind::begin_switch), RingStep{Kind::make_first, {}, RingTable(ring).owners(0).back()},
          RingStep{Kind::finish_switch, {}, 0, ring.epoch - 1}})
        EXPECT_TRUE(is_refused(ring, step));
    EXPECT_TRUE(is_refused(after(leaderless(3), {Kind::join, node(4)}), step_of(Kind::begin_switch)));
}

TEST(LevelSwitch, OlderReleasesCanReadTheRingAgainOnlyIfTheFirstSwitchIsAborted) {
    const auto versions = [](const RingState& ring) {
        AgreementState state;
        state.ring = ring;
        const std::string bytes = encode_agreement_state(state);
        EXPECT_TRUE(decode_agreement_state(bytes));
        return std::pair<int, int>(encode_ring(ring).front(), bytes.front());
    };
    const RingState begun = switching(leaderless(3), {"a"}, Coordinators::automatic);
    EXPECT_EQ(versions(begun), std::pair(4, 2));
    EXPECT_EQ(versions(found_ring(7, 3, {1, "dc", "r", 16}, Coordinators::provisional)), std::pair(3, 3));
    EXPECT_EQ(versions(after(begun, step_of(Kind::abort_switch))), std::pair(1, 1));
    EXPECT_EQ(versions(switched(linearizable(1), {}, Coordinators::one)), std::pair(4, 2));
}

TEST(LinearizablePrefixes, StaySortedAndWithinTheirLimits) {
    LinearizableKeys keys = with_prefix(with_prefix({{"b"}}, "\xff").value(), "a").value();
    EXPECT_THAT(with_prefix(keys, "b").value().prefixes, ::testing::ElementsAre("a", "b", "\xff"));
    EXPECT_THAT(without_prefix(keys, "b").value().prefixes, ::testing::ElementsAre("a", "\xff"));
    EXPECT_THAT(without_prefix(keys, "bc").error().message, ::testing::HasSubstr("shorter prefix"));
    EXPECT_FALSE(with_prefix(keys, std::string(LinearizableKeys::kMaxPrefixBytes + 1, 'x')));
    keys = with_prefix(keys, std::string(LinearizableKeys::kMaxPrefixBytes, 'x')).value();
    while (keys.prefixes.size() < LinearizableKeys::kMaxPrefixes)
        keys = with_prefix(keys, std::to_string(keys.prefixes.size())).value();
    EXPECT_FALSE(with_prefix(keys, "more"));
    EXPECT_EQ(switched(leaderless(1), keys.prefixes, Coordinators::all).linearizable, keys);
    EXPECT_TRUE(keys.overlaps("") && keys.overlaps("abc") && !keys.overlaps("c"));
}

TEST(LinearizableRing, ContradictionsAreNotDecoded) {
    const RingState sharded = linearizable(4, Coordinators::all);
    const std::function<void(RingState&)> spoilers[] = {
        [](RingState& ring) { ring.has_one_group = true; },
        [](RingState& ring) {
            std::tie(ring.has_one_group, ring.coordinators) = std::pair(true, Coordinators::one);
        },
        [](RingState& ring) { ring.groups_since = ring.epoch + 1; },
        [](RingState& ring) { ring.linearizable.prefixes = {"b", "a"}; },
        [](RingState& ring) { ring.linearizable.prefixes = {"a", "a"}; },
        [](RingState& ring) { (ring = begin_leave(ring, 2).value()).level_switch.emplace(); },
    };
    for (const auto& spoil : spoilers) {
        RingState ring = sharded;
        spoil(ring);
        EXPECT_FALSE(decode_ring(encode_ring(ring)));
    }
    const std::string bytes = encode_ring(switching(sharded, {"abc"}, Coordinators::all));
    for (size_t size = 0; size < bytes.size(); ++size) EXPECT_FALSE(decode_ring(bytes.substr(0, size)));
}

}  // namespace level_steps_test
}  // namespace
}  // namespace torc
