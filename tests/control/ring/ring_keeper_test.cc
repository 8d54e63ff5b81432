// Ring changes while syncs hang.
#include <gmock/gmock.h>

#include "tests/control/planes_fixture.h"

namespace torc {
namespace {

class HungRingFile : public Planes {
  protected:
    void SetUp() override {
        add(1), add(2, {1}), add(3, {1});
        run_ms(6000);
        ASSERT_TRUE(ring(1).members.size() == 3 && !ring(1).move);
        epoch_ = ring(1).epoch;
    }
    ControlPlane& plane(NodeId id) { return *nodes_.at(id).plane; }
    void hang(NodeId id, bool hangs = true) { nodes_.at(id).host.set_hangs(hangs); }

    uint64_t epoch_ = 0;
};

TEST_F(HungRingFile, TheNodeUsesTheNewRingButClaimsNothingUnderIt) {
    hang(3);
    const uint64_t operations = nodes_.at(3).disk->operations();
    plane(1).set_coordinators(Coordinators::one);
    run_ms(500);
    EXPECT_EQ(ring(3).epoch, epoch_);
    run_ms(1000);
    EXPECT_EQ(ring(3).epoch, epoch_ + 1);
    nodes_.at(3).core->unsettle_all();
    run_ms(1000);
    EXPECT_TRUE(nodes_.at(3).core->taken_shards().none());
    EXPECT_EQ(plane(1).snapshot()->picture.node(3)->ring_epoch, epoch_);
    EXPECT_EQ(nodes_.at(3).disk->operations(), operations);
    EXPECT_FALSE(nodes_.at(3).core->topology()->is_ring_synced);

    hang(3, false);
    run_ms(1000);
    EXPECT_TRUE(nodes_.at(3).core->topology()->is_ring_synced);
    EXPECT_TRUE(nodes_.at(3).core->taken_shards().all());
    kill(3), start_again(3, {1});
    EXPECT_EQ(ring(3).epoch, epoch_ + 1);
}

TEST_F(HungRingFile, NoBallotOrVoteCountsBeforeItIsSynced) {
    hang(1);
    plane(1).set_coordinators(Coordinators::one);
    run_ms(2000);
    hang(2), hang(3), hang(1, false);
    run_ms(2000);
    for (const NodeId id : {1, 2, 3}) EXPECT_EQ(ring(id).epoch, epoch_);
    hang(2, false);
    run_ms(2000);
    EXPECT_EQ(ring(1).epoch, epoch_ + 1);
}

TEST_F(HungRingFile, AnotherMemberFinishesTheMove) {
    fills_ = false;
    add(4, {2});
    run_ms(3000);
    ASSERT_TRUE(ring(1).move);
    hang(1);
    fills_ = true;
    run_ms(13'000);
    EXPECT_TRUE(ring(2).members.size() == 4 && !ring(2).move);
}

TEST_F(HungRingFile, ALevelSwitchIsAbortedSoon) {
    hang(1);
    const uint64_t number = plane(2).level_changes().add({LevelChange::Kind::add_prefix, "a"}).value();
    run_ms(2800);
    const auto outcome = plane(2).level_changes().outcome(number);
    ASSERT_TRUE(outcome && !*outcome);
    EXPECT_THAT(outcome->error().message, testing::HasSubstr("can't sync the ring"));
    EXPECT_FALSE(ring(1).level_switch);
    EXPECT_TRUE(ring(1).linearizable.empty());

    hang(1, false);
    plane(2).level_changes().add({LevelChange::Kind::add_prefix, "a"});
    run_ms(1000);
    EXPECT_FALSE(ring(1).linearizable.empty());
}

TEST_F(HungRingFile, AForcedRemovalIsUsedOnlyWhenItIsSynced) {
    hang(2), kill(3);
    plane(1).force_remove(3);
    run_ms(2000);
    EXPECT_EQ(ring(2).epoch, epoch_);
    hang(2, false);
    run_ms(100);
    EXPECT_EQ(ring(2).member(3), nullptr);
}

}  // namespace
}  // namespace torc
