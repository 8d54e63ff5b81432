#include "sentinel/node_sentinel.h"

#include <gtest/gtest.h>

#include "commands/cluster/quorum_reach.h"

namespace torc {
namespace {

/// Node 1 of five. Nodes 1 to 3 hold three quarters of the slots, and 3 to 5 the rest.
class NodeSentinelTest : public ::testing::Test {
  protected:
    void SetUp() override {
        picture_.self = 1;
        picture_.primary = 2;
        for (NodeId id = 1; id <= 5; ++id) {
            ClusterNode& added = picture_.nodes.emplace_back();
            added.id = id;
            added.in_ring = true;
            added.sentinel_port = 26379;
        }
        picture_.ranges = {{{0, 12287}, {2, 1, 3}}, {{12288, 16383}, {3, 4, 5}}};
    }
    ClusterNode& node(NodeId id) { return picture_.nodes[id - 1]; }
    void set_levels(Consistency reads, Consistency writes) {
        settings_.read_consistency = static_cast<int>(reads);
        settings_.write_consistency = static_cast<int>(writes);
    }
    SentinelView view(bool by_hostname = false) const {
        return sentinel_view_of(picture_, reaches_quorum(picture_, settings_), by_hostname, 0);
    }

    ClusterPicture picture_;
    LiveSettings settings_;
};

TEST_F(NodeSentinelTest, OnlyNodesThatCanServeAreListed) {
    node(3).sentinel_port = 0;
    node(4).joining = true;
    node(5).in_ring = false;
    const SentinelView seen = view();
    EXPECT_EQ(seen.primary.id, node_name(2));
    ASSERT_EQ(seen.replicas.size(), 2u);
    EXPECT_EQ(seen.replicas[1].id, node_name(3));
    ASSERT_EQ(seen.other_sentinels.size(), 2u);
    EXPECT_EQ(seen.other_sentinels[1].id, node_name(4));
}

TEST_F(NodeSentinelTest, ThePrimaryIsNamedWhileMostSlotsHaveAQuorum) {
    node(3).liveness = node(4).liveness = Liveness::down;
    node(2).liveness = Liveness::suspect;
    set_levels(Consistency::all, Consistency::all);
    EXPECT_TRUE(view().knows_primary);
    node(2).liveness = Liveness::down;
    node(3).liveness = node(4).liveness = Liveness::alive;
    picture_.ranges.front().owners = {2, 1};
    EXPECT_FALSE(view().knows_primary);
    const SentinelView seen = view();
    EXPECT_TRUE(seen.names_primary && seen.primary.is_down);
    ASSERT_EQ(seen.replicas.size(), 4u);
    for (const SentinelNode& replica : seen.replicas) EXPECT_TRUE(replica.is_down);
}

TEST_F(NodeSentinelTest, ANodeThatIsCutOffNamesThePrimaryOfTheOtherSide) {
    picture_.primary = 1;
    picture_.ranges = {{{0, 16383}, {1, 2, 3, 4, 5}}};
    for (NodeId id = 2; id <= 5; ++id) {
        node(id).is_unresponsive = true;
        node(id).last_heard_ms = 60'000 + static_cast<int64_t>(id);
    }
    EXPECT_EQ(view().primary.id, node_name(2));
    node(2).is_unresponsive = false;  // it is on this side
    EXPECT_EQ(view().primary.id, node_name(3));
    node(3).last_heard_ms = 1000;  // it died before the partition
    EXPECT_EQ(view().primary.id, node_name(4));
}

TEST_F(NodeSentinelTest, HostNamesAreUsedIfPreferredAndKnown) {
    node(2).client.host = "10.0.0.2";
    node(2).hostname = "two.example";
    node(3).client.host = "10.0.0.3";
    EXPECT_EQ(view().primary.host, "10.0.0.2");
    const SentinelView seen = view(/*by_hostname=*/true);
    EXPECT_EQ(seen.primary.host, "two.example");
    EXPECT_EQ(seen.other_sentinels[0].host, "two.example");
    EXPECT_EQ(seen.replicas[1].host, "10.0.0.3");
}

TEST_F(NodeSentinelTest, ReplicasWhoseLogsFailMakeNoQuorum) {
    node(3).has_failing_log = true;
    EXPECT_TRUE(view().knows_primary);
    node(2).has_failing_log = true;
    EXPECT_FALSE(view().knows_primary);
}

TEST_F(NodeSentinelTest, ASuspectedPrimaryCountsAsDisconnected) {
    node(2).link_up = true;
    EXPECT_TRUE(view().primary.is_linked);
    node(2).liveness = Liveness::suspect;
    EXPECT_EQ(view().primary.id, node_name(2));
    EXPECT_FALSE(view().primary.is_linked || view().primary.is_down);
}

TEST_F(NodeSentinelTest, ANodeThatIsBeingCutOffKeepsRecommendingTheOtherSentinels) {
    picture_.primary = 1;
    for (NodeId id = 2; id <= 5; ++id) node(id).liveness = Liveness::suspect;
    const SentinelView seen = view();
    ASSERT_EQ(seen.other_sentinels.size(), 4u);
    for (const SentinelNode& other : seen.other_sentinels) EXPECT_TRUE(other.is_linked && !other.is_down);
}

TEST_F(NodeSentinelTest, SilentSentinelsAreDownOnceTheQuorumIsLost) {
    node(2).is_unresponsive = true;
    EXPECT_FALSE(view().other_sentinels[0].is_down);
    node(3).is_unresponsive = true;
    EXPECT_TRUE(view().other_sentinels[0].is_down);
    EXPECT_FALSE(view().other_sentinels[2].is_down);
}

TEST_F(NodeSentinelTest, WeakerLevelsNeedFewerNodes) {
    node(2).liveness = node(3).liveness = Liveness::down;
    picture_.primary = 1;
    set_levels(Consistency::one, Consistency::local_quorum);
    EXPECT_FALSE(view().knows_primary);
    node(2).datacenter = node(3).datacenter = "far";
    EXPECT_TRUE(view().knows_primary);
    set_levels(Consistency::one, Consistency::quorum);
    EXPECT_FALSE(view().knows_primary);
    set_levels(Consistency::one, Consistency::one);
    EXPECT_TRUE(view().knows_primary);
}

TEST_F(NodeSentinelTest, ANodeWithoutARingNamesNobody) {
    picture_ = {};
    EXPECT_FALSE(view().knows_primary || view().names_primary);
}

}  // namespace
}  // namespace torc
