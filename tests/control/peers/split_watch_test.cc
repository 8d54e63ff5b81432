#include "control/peers/split_watch.h"

#include <gtest/gtest.h>

#include <initializer_list>
#include <memory>

#include "cluster/ring/ring.h"

namespace torc {
namespace {

/// Node 1 of five watches. Gossip calls all others down, which counts only for those that it has never heard.
class SplitWatchTest : public testing::Test {
  protected:
    SplitWatchTest() {
        RingState ring = found_ring(7, 3, {1, "here", "r", 16});
        for (const NodeId id : {2, 3, 4, 5}) {
            ring = *finish_move(*begin_join(ring, {id, "here", "r", 16}));
            topology_.peers.emplace_back().id = id;
        }
        topology_.ring = std::make_shared<const RingTable>(ring);
    }
    /// The node's stamps are its times.
    Stamp hear_for(int64_t ms, std::initializer_list<NodeId> heard) {
        lost_.reset();
        for (const int64_t end_ms = now_ms_ + ms; now_ms_ < end_ms;) {
            now_ms_ += 100;
            for (const NodeId id : heard) watch_.on_message(id, now_ms_);
            verdict_ = watch_.on_tick(topology_, holds_hints_, static_cast<Stamp>(now_ms_), now_ms_);
            lost_ |= verdict_.lost_replica;
        }
        return verdict_.split_began;
    }

    Topology topology_;
    SplitWatch watch_{1, "here", 0};
    SplitWatch::Verdict verdict_;
    ShardSet lost_;
    bool holds_hints_ = false;
    int64_t now_ms_ = 0;
};

TEST_F(SplitWatchTest, BothSidesMustBeAbleToAcknowledgeAWrite) {
    EXPECT_EQ(hear_for(1000, {2, 3, 4, 5}), 0U);
    EXPECT_EQ(hear_for(1000, {2, 3, 4}), 0U);
    EXPECT_EQ(hear_for(1000, {2, 3, 4, 5}), 0U);
    EXPECT_EQ(hear_for(1000, {}), 0U);
    EXPECT_EQ(hear_for(1000, {2}), 4100U);
}

TEST_F(SplitWatchTest, ASplitBeginsAnewWhenItGrowsOrRecurs) {
    hear_for(1000, {2, 3, 4, 5});
    EXPECT_EQ(hear_for(1000, {2, 3}), 1300U);
    EXPECT_EQ(hear_for(1000, {2}), 2300U);
    EXPECT_EQ(hear_for(1000, {2, 3, 4, 5}), 2300U);
    EXPECT_EQ(hear_for(1000, {4, 5}), 4300U);
    EXPECT_EQ(hear_for(SplitWatch::kAfterHealingMs - 100, {2, 3, 4, 5}), 4300U);
    EXPECT_EQ(hear_for(100, {2, 3, 4, 5}), 0U);
}

TEST_F(SplitWatchTest, ASplitCountsAndIsReportedWhileItsHintsRemain) {
    hear_for(1000, {2, 3, 4, 5});
    holds_hints_ = true;
    EXPECT_EQ(hear_for(1000, {2, 3, 4}), 0U) << "these hints are for one member that is down";
    EXPECT_EQ(hear_for(1000, {2, 3}), 2300U);
    EXPECT_EQ(hear_for(2 * SplitWatch::kAfterHealingMs, {2, 3, 4, 5}), 2300U);
    EXPECT_TRUE(verdict_.must_report);
    holds_hints_ = false;
    EXPECT_EQ(hear_for(SplitWatch::kAfterHealingMs, {2, 3, 4, 5}), 0U);
    EXPECT_FALSE(verdict_.must_report);
}

TEST_F(SplitWatchTest, HintsFromBeforeAStartCountAsThoseOfASplit) {
    holds_hints_ = true;
    EXPECT_EQ(hear_for(1000, {2, 3, 4, 5}), 100U);
    EXPECT_TRUE(verdict_.must_report);
}

TEST_F(SplitWatchTest, OnlyASplitThatLastsIsReported) {
    hear_for(1000, {2, 3, 4, 5});
    EXPECT_NE(hear_for(2 * SplitWatch::kSilentMs - 100, {2, 3}), 0U);
    EXPECT_FALSE(verdict_.must_report);
    hear_for(100, {2, 3});
    EXPECT_TRUE(verdict_.must_report);
}

TEST_F(SplitWatchTest, AReportCountsButIsNotPassedOn) {
    hear_for(1000, {2, 3, 4, 5});
    watch_.on_report();
    EXPECT_EQ(hear_for(100, {2, 3, 4, 5}), 1100U);
    EXPECT_FALSE(verdict_.must_report);
}

TEST_F(SplitWatchTest, NamesTheShardsOfALostMemberOnce) {
    hear_for(1000, {2, 3, 4, 5});
    EXPECT_TRUE(lost_.none());
    hear_for(1000, {2, 3, 4});
    EXPECT_EQ(lost_, topology_.ring->owned(5));
    hear_for(1000, {2, 3, 4});
    EXPECT_TRUE(lost_.none());
}

TEST_F(SplitWatchTest, ASplitWithinItsDatacenterCounts) {
    RingState ring = topology_.ring->state();
    for (const NodeId id : {6, 7, 8}) ring = *finish_move(*begin_join(ring, {id, "there", "r", 16}));
    topology_.ring = std::make_shared<const RingTable>(ring);
    EXPECT_EQ(hear_for(1000, {2, 3, 4, 5}), 0U);
    EXPECT_NE(hear_for(1000, {2, 3}), 0U);
}

TEST_F(SplitWatchTest, ItsOwnPauseIsNoSplit) {
    hear_for(1000, {2, 3, 4, 5});
    now_ms_ += 700;
    EXPECT_EQ(hear_for(100, {2}), 0U);
    EXPECT_EQ(hear_for(1000, {2, 3, 4, 5}), 0U);
}

TEST_F(SplitWatchTest, AfterAStartItGivesTheOthersTimeToAnswer) {
    EXPECT_EQ(hear_for(kStrangerMs - 100, {2, 3}), 0U);
    EXPECT_NE(hear_for(100, {2, 3}), 0U);
}

}  // namespace
}  // namespace torc
