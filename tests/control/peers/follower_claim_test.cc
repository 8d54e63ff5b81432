#include "control/peers/follower_claim.h"

#include <gtest/gtest.h>

#include <memory>

#include "sim/sim_disk.h"

namespace torc {
namespace {

class FollowerClaims : public testing::Test {
  protected:
    static constexpr uint64_t kClusterId = 7;

    FollowerClaim& start(NodeId id, uint64_t cluster_id = kClusterId) {
        const std::string directory = std::to_string(id);
        (void)disk_.make_directory(directory);
        if (nodes_.contains(id)) {
            EXPECT_TRUE(nodes_[id]->file().flush());
        }
        nodes_[id] = std::make_unique<FollowerClaim>(disk_, directory, id);
        nodes_[id]->set_cluster(cluster_id);
        return *nodes_[id];
    }
    void link(NodeId one, NodeId other) {
        nodes_[one]->on_link_up(other);
        nodes_[other]->on_link_up(one);
    }
    void deliver() {
        for (size_t round = 0; round < nodes_.size(); ++round)
            for (const auto& [id, node] : nodes_)
                for (const Outgoing& message : node->take_outgoing())
                    nodes_[message.to]->on_message(id, message.payload);
    }

  private:
    SimDisk disk_;
    std::map<NodeId, std::unique_ptr<FollowerClaim>> nodes_;
};

TEST_F(FollowerClaims, SpreadThroughOtherNodesAndOutlastRestarts) {
    FollowerClaim& first = start(1);
    start(2);
    start(3);
    link(1, 2);
    EXPECT_TRUE(first.take_outgoing().empty());
    first.take();
    EXPECT_FALSE(first.is_confirmed());
    deliver();
    EXPECT_TRUE(first.is_confirmed());
    link(2, 3);
    deliver();
    EXPECT_EQ(start(3).holder(), 1U);
}

TEST_F(FollowerClaims, EndForAHolderThatHasMissedTheRelease) {
    start(1).take();
    FollowerClaim& second = start(2);
    link(1, 2);
    deliver();
    second.on_last_link_down(1);
    second.release();
    FollowerClaim& first = start(1);
    first.take();
    link(1, 2);
    deliver();
    int losses = 0;
    first.on_loss([&losses] { ++losses; });
    EXPECT_EQ(losses, 1);
    EXPECT_EQ(first.holder(), 0U);
    first.take();
    deliver();
    EXPECT_EQ(second.holder(), 1U);
}

TEST_F(FollowerClaims, CountOnlyInTheirCluster) {
    start(1).take();
    FollowerClaim& joiner = start(2, kClusterId + 1);
    link(1, 2);
    deliver();
    joiner.on_message(3, "malformed");
    EXPECT_EQ(joiner.holder(), 0U);
    joiner.set_cluster(kClusterId);
    EXPECT_EQ(joiner.holder(), 1U);
    joiner.set_cluster(0);
    EXPECT_EQ(joiner.holder(), 0U);
}

}  // namespace
}  // namespace torc
