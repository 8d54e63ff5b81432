#include "control/readiness.h"

#include <gtest/gtest.h>

namespace torc {
namespace {

/// Node 1 of five. It owns the first half of the shards with 2 and 3, and the second with 4 and 5.
class ReadinessTest : public ::testing::Test {
  protected:
    void SetUp() override {
        picture_.self = 1;
        for (NodeId id = 1; id <= 5; ++id) {
            picture_.nodes.emplace_back().id = id;
            picture_.nodes.back().in_ring = true;
        }
        picture_.ranges = {{{0, kSlots / 2 - 1}, {1, 2, 3}}, {{kSlots / 2, kSlots - 1}, {4, 5, 1}}};
    }
    ClusterNode& node(NodeId id) { return picture_.nodes[id - 1]; }
    void all_peers_catch_up() {
        for (NodeId id = 2; id <= 5; ++id) node(id).unsettled_shards = 1;
    }
    /// With the first so many shards in sync.
    bool is_ready(unsigned shards, bool can_store = true) {
        const ShardSet in_sync = ~ShardSet() >> (kShards - shards);
        readiness_.note_shards(~ShardSet(), in_sync);
        return !readiness_.judge(picture_, in_sync).blocks_clients(can_store);
    }

    ClusterPicture picture_;
    Readiness readiness_;
};

TEST_F(ReadinessTest, AStartedNodeWaitsForItsLastShard) {
    all_peers_catch_up();
    EXPECT_FALSE(is_ready(0));
    EXPECT_FALSE(is_ready(kShards - 1));
    EXPECT_TRUE(is_ready(kShards));
}

TEST_F(ReadinessTest, AJoinerAlsoWaitsForWhatTheEndOfItsJoinUnsettles) {
    node(1).joining = true;
    EXPECT_FALSE(is_ready(kShards));
    node(1).joining = false;
    EXPECT_FALSE(is_ready(kShards / 2));
    EXPECT_TRUE(is_ready(kShards));
}

TEST_F(ReadinessTest, NeitherADeadPeerNorAChangeOfTheRingTakesANodeOutOfService) {
    ASSERT_TRUE(is_ready(kShards));
    node(2).liveness = Liveness::down;
    EXPECT_TRUE(is_ready(kShards));
    EXPECT_TRUE(is_ready(kShards / 2));
}

TEST_F(ReadinessTest, ANodeThatFallsBehindLeavesServiceUnlessAllDo) {
    ASSERT_TRUE(is_ready(kShards));
    EXPECT_FALSE(is_ready(0));
    EXPECT_FALSE(is_ready(kShards / 2));
    all_peers_catch_up();
    EXPECT_TRUE(is_ready(kShards / 2));
}

TEST_F(ReadinessTest, ShardsWithoutAMajorityAreNotWaitedFor) {
    node(4).liveness = Liveness::down;
    EXPECT_FALSE(is_ready(kShards / 2));
    node(5).liveness = Liveness::down;
    EXPECT_FALSE(is_ready(kShards / 2 - 1));
    EXPECT_TRUE(is_ready(kShards / 2));
}

TEST_F(ReadinessTest, ANodeThatReachesNobodyAfterItsStartIsNotReady) {
    for (NodeId id = 2; id <= 5; ++id) node(id).liveness = Liveness::down;
    EXPECT_FALSE(is_ready(0));
}

TEST_F(ReadinessTest, WhenAllDisksAreFullClientsMayComeAndDelete) {
    EXPECT_FALSE(is_ready(0, false));
    all_peers_catch_up();
    EXPECT_TRUE(is_ready(0, false));
}

}  // namespace
}  // namespace torc
