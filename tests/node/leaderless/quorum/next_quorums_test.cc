#include "node/leaderless/quorum/next_quorums.h"

#include <gmock/gmock.h>

#include "keyspace/cells/internal_commands.h"
#include "tests/node/cluster_fixture.h"

namespace torc {
namespace {

/// D joins and takes C's place among the replicas of a key that this node coordinates. The key is absent.
class ReadsDuringAMove : public ClusterFixture {
  protected:
    void SetUp() override {
        start_cluster({kB, kC});
        client_ = &connect();
        ring = begin_join(ring, member(kD)).value_or(ring);
        const RingTable table(ring);
        for (int n = 0; key_.empty() || table.will_own(kC, shard_of_key(key_)); ++n)
            key_ = key_with_owners({self}, "k" + std::to_string(n) + "-");
        alive(kD);
        publish();
        link(kD);
    }
    void suspect_b() {
        alive(kB, Liveness::suspect);
        publish();
    }
    /// Answers the one read that the node was sent.
    void confirm(NodeId id, uint64_t digest = cell_digest({})) {
        const std::vector<Sent> sent = sent_to(id, BusKind::read);
        ASSERT_THAT(sent, testing::SizeIs(1)) << id;
        answer(id, ReadReply{sent[0].op(), BusStatus::done, digest, {}});
    }

    Connection* client_ = nullptr;
    std::string key_;
};

TEST_F(ReadsDuringAMove, TheReplicasThatStayAreEnough) {
    EXPECT_EQ((*client_)("GET " + key_), "");
    confirm(kB);
    EXPECT_EQ(client_->take(), "$-1\r\n");
    EXPECT_THAT(sent_to(kD, BusKind::read), testing::IsEmpty());
}

TEST_F(ReadsDuringAMove, AReplicaThatLeavesNeedsTheNewOneBesideIt) {
    suspect_b();
    EXPECT_EQ((*client_)("GET " + key_), "");
    confirm(kC);
    EXPECT_EQ(client_->take(), "");
    confirm(kD);
    EXPECT_EQ(client_->take(), "$-1\r\n");
}

TEST_F(ReadsDuringAMove, SoDoesARepair) {
    suspect_b();
    EXPECT_EQ((*client_)("GET " + key_), "");
    confirm(kC, 12345);
    confirm(kC);
    EXPECT_EQ(client_->take(), "");
    confirm(kD);
    EXPECT_EQ(client_->take(), "$-1\r\n");
}

TEST(NextQuorums, ASingleCopyIsReadWithoutItsSuccessor) {
    ShardPlan plan;
    plan.replicas = {{.id = 1, .owner = true}, {.id = 2, .next_owner = true}};
    plan.owners = 1;
    Quorum answered(plan, Consistency::quorum, false);
    answered.count(0);
    EXPECT_TRUE(overlaps_next_quorums(plan, Consistency::quorum, answered));
}

}  // namespace
}  // namespace torc
