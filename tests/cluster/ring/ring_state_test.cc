// Spares, and the rings that may switch to one coordinator.
#include <gtest/gtest.h>

#include "cluster/paxos/step_verdict.h"

namespace torc {
namespace {
namespace ring_coordinators_test {

RingMember node(NodeId id) {
    return {id, "dc", "r", 16};
}

/// Takes the step, and finishes its move. Each ring must survive its encoding.
RingState after(const RingState& ring, const RingStep& step) {
    const StepVerdict verdict = judge_step(ring, step, {});
    EXPECT_EQ(verdict.kind, StepVerdict::Kind::possible) << verdict.text;
    EXPECT_EQ(decode_ring(encode_ring(verdict.next)).value_or(RingState{}), verdict.next);
    if (!verdict.next.move) return verdict.next;
    return after(verdict.next, {RingStep::Kind::finish, {}, 0, verdict.next.epoch});
}

RingState ring_of(NodeId members, Coordinators coordinators) {
    RingState ring = found_ring(7, 3, node(1), coordinators);
    for (NodeId id = 2; id <= members; ++id) ring = after(ring, {RingStep::Kind::join, node(id)});
    return ring;
}

TEST(RingSwitch, NeedsTheAutomaticSettingAndEveryKeyOnEveryNode) {
    const RingState three = ring_of(3, Coordinators::automatic);
    EXPECT_TRUE(RingTable(after(three, {RingStep::Kind::switch_to_one, {}})).traits().has_one_coordinator);
    EXPECT_EQ(begin_join(ring_of(2, Coordinators::automatic), node(3))->mode(), RingMode::undecided);
    for (const RingState& ring :
         {*begin_join(three, node(4)), ring_of(4, Coordinators::automatic), ring_of(3, Coordinators::all)})
        EXPECT_EQ(judge_step(ring, {RingStep::Kind::switch_to_one, {}}, {}).kind, StepVerdict::Kind::refused);
}

TEST(ProvisionalRing, KeepsItsFounderFirstAndEndsWithTheStepThatItDoesNotAllow) {
    using enum RingStep::Kind;
    const RingState three = ring_of(3, Coordinators::provisional);
    EXPECT_EQ(three.mode(), RingMode::provisional);
    for (const ShardId shard : {0, 500}) EXPECT_EQ(RingTable(three).owners(shard).front(), 1U);
    EXPECT_EQ(after(three, {.kind = leave, .node = 1}).mode(), RingMode::provisional);
    EXPECT_EQ(after(three, {.kind = set_replication, .replication_factor = 5}).mode(), RingMode::provisional);
    for (const RingStep& step : {RingStep{.kind = join, .member = node(4)},
                                 {.kind = join, .member = {4, "other", "r", 16}},
                                 {.kind = replace, .member = node(4), .node = 2, .may_be_provisional = false},
                                 {.kind = set_replication, .replication_factor = 2},
                                 {.kind = end_provisional}})
        EXPECT_EQ(judge_step(three, step, {}).next.coordinators, Coordinators::automatic);
    EXPECT_FALSE(decode_ring(encode_ring(*begin_join(three, node(4)))))
        << "a sharded ring can't be provisional";
}

TEST(ProvisionalRing, ALateRequestToEndItLeavesTheSwitchAlone) {
    const RingState switched =
        after(ring_of(3, Coordinators::provisional), {.kind = RingStep::Kind::switch_to_one, .node = 2});
    EXPECT_EQ(RingTable(switched).owners(0).front(), 2U);
    EXPECT_EQ(judge_step(switched, {.kind = RingStep::Kind::end_provisional}, {}).kind,
              StepVerdict::Kind::done);
}

TEST(ProvisionalRing, LeavesNodesOfDifferentWeightsTheirOwnTokens) {
    const RingStep heavy{.kind = RingStep::Kind::join, .member = {2, "dc", "r", 64}};
    EXPECT_EQ(after(ring_of(1, Coordinators::provisional), heavy).tokens,
              after(ring_of(1, Coordinators::automatic), heavy).tokens);
}

TEST(RingModes, FollowFromTheSettingAndTheOwners) {
    using enum RingMode;
    EXPECT_EQ(RingState().mode(), one) << "a node without a ring is alone";
    for (const auto& [setting, of_three, of_four] : {std::tuple(Coordinators::automatic, undecided, sharded),
                                                     {Coordinators::one, one, one},
                                                     {Coordinators::all, all, all},
                                                     {Coordinators::grown, undecided, grown},
                                                     {Coordinators::provisional, provisional, sharded}}) {
        EXPECT_EQ(ring_of(3, setting).mode(), of_three);
        EXPECT_EQ(ring_of(4, setting).mode(), of_four);
    }
    EXPECT_EQ(begin_join(ring_of(3, Coordinators::automatic), node(4))->mode(), sharded);
    RingState with_spare = ring_of(4, Coordinators::one);
    with_spare.coordinators = Coordinators::grown;
    EXPECT_EQ(with_spare.mode(), grown);
}

TEST(RingModes, ASingleOwnerCoordinatesAllKeysAndAShrunkenRingActsAsOneServer) {
    const ModeTraits alone = RingTable(ring_of(1, Coordinators::automatic)).traits();
    EXPECT_TRUE(alone.has_one_coordinator && alone.acts_as_one_server && alone.may_switch);
    const ModeTraits shrunken = RingTable(ring_of(3, Coordinators::grown)).traits();
    EXPECT_TRUE(!shrunken.has_one_coordinator && shrunken.acts_as_one_server && shrunken.may_switch);
    EXPECT_FALSE(RingTable(ring_of(3, Coordinators::automatic)).traits().acts_as_one_server);
}

TEST(RingModes, OnlyAGrownRingWithMoreOwnersThanReplicasRefusesOne) {
    EXPECT_FALSE(ring_of(4, Coordinators::grown).check_coordinators(Coordinators::one));
    EXPECT_TRUE(ring_of(4, Coordinators::grown).check_coordinators(Coordinators::all));
    EXPECT_TRUE(ring_of(3, Coordinators::grown).check_coordinators(Coordinators::one));
    EXPECT_TRUE(ring_of(4, Coordinators::automatic).check_coordinators(Coordinators::one));
}

TEST(RingSwitch, RingsWithoutSparesKeepTheFormatsOfEarlierReleases) {
    EXPECT_EQ(encode_ring(ring_of(4, Coordinators::automatic)).front(), 1);
    EXPECT_EQ(encode_ring(ring_of(3, Coordinators::one)).front(), 2);
}

TEST(RingSpares, AFurtherNodeChangesNoOwnerAndIsNoFallback) {
    const RingTable five(ring_of(5, Coordinators::one));
    EXPECT_TRUE(five.state().is_spare(4) && five.state().is_spare(5) && five.traits().has_one_coordinator);
    EXPECT_EQ(five.state().tokens, ring_of(3, Coordinators::one).tokens);
    EXPECT_EQ(five.walk(9).size(), 3U);
}

TEST(RingSpares, NoneAreMadeWhileAnOlderNodeIsThere) {
    RingStep join{RingStep::Kind::join, node(4)};
    join.may_be_spare = false;
    const RingState sharded = after(ring_of(3, Coordinators::one), join);
    EXPECT_FALSE(sharded.is_spare(4));
    EXPECT_FALSE(after(sharded, {RingStep::Kind::join, node(5)}).is_spare(5));
}

TEST(RingSpares, OneTakesThePlaceOfAnOwner) {
    const RingState five = ring_of(5, Coordinators::one);
    const RingStep join{RingStep::Kind::join, node(4)};
    EXPECT_EQ(judge_step(five, join, {}).kind, StepVerdict::Kind::done);
    for (const RingState& ring : {after(five, {RingStep::Kind::replace, node(4), 1}),
                                  after(after(five, {RingStep::Kind::leave, {}, 1}), join),
                                  after(after(five, {RingStep::Kind::force_remove, {}, 1}), join)}) {
        EXPECT_TRUE(RingTable(ring).owned(4).all());
        EXPECT_TRUE(ring.is_spare(5));
    }
}

TEST(RingSpares, OneGoesWithoutAMove) {
    const RingState five = ring_of(5, Coordinators::one);
    for (const RingState& ring :
         {*begin_leave(five, 4), *force_remove(five, 4), *begin_replace(five, node(6), 4)}) {
        EXPECT_FALSE(ring.move || ring.member(4) != nullptr);
        EXPECT_EQ(ring.tokens, five.tokens);
    }
}

TEST(RingSpares, AForcedRemovalDuringAMoveLeavesThemSpares) {
    const RingState ring = *force_remove(*begin_leave(ring_of(4, Coordinators::one), 1), 2);
    EXPECT_TRUE(decode_ring(encode_ring(ring)).has_value());
    EXPECT_TRUE(finish_move(ring)->is_spare(4));
}

}  // namespace ring_coordinators_test
}  // namespace
}  // namespace torc
