#include "node/leaderless/quorum/next_quorums.h"

#include <gmock/gmock.h>

#include "keyspace/cells/internal_commands.h"
#include "tests/node/cluster_fixture.h"

namespace torc {
namespace {

/// D joins and takes C's place among the replicas of a key that this node coordinates. The key is absent.
class ReadsDuringAMove : public ClusterFixture {
  protected:
    void SetUp() override { begin_move(3); }
    void begin_move(uint32_t copies) {
        start_cluster({kB, kC}, {}, copies);
        client_ = &connect();
        ring = begin_join(ring, member(kD)).value_or(ring);
        const RingTable table(ring);
        const NodeId leaving = copies == 1 ? self : kC;
        for (int n = 0; key_.empty() || table.will_own(leaving, shard_of_key(key_)); ++n)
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

/// D takes this node's place as the key's only replica.
class ReadsWhileTheOnlyCopyMoves : public ReadsDuringAMove {
  protected:
    void SetUp() override { begin_move(1); }
};

TEST_F(ReadsWhileTheOnlyCopyMoves, TheNewReplicaConfirmsThem) {
    EXPECT_EQ((*client_)("GET " + key_), "");
    confirm(kD);
    EXPECT_EQ(client_->take(), "$-1\r\n");
}

TEST_F(ReadsWhileTheOnlyCopyMoves, AWriteInDoubtIsShownOnlyWhenTheNewReplicaHasIt) {
    (void)(*client_)("SET " + key_ + " doubted");
    pass_deadline();
    ASSERT_THAT(client_->take(), testing::StartsWith("-INDOUBT"));
    (void)sent_to(kD, BusKind::merge);

    EXPECT_EQ((*client_)("GET " + key_), "");
    confirm(kD);
    confirm(kD);
    const std::vector<Sent> repairs = sent_to(kD, BusKind::merge);
    ASSERT_THAT(repairs, testing::SizeIs(1));
    EXPECT_THAT(repairs[0].body, testing::HasSubstr("doubted"));
    EXPECT_EQ(client_->take(), "");
    answer(kD, AckMessage{repairs[0].op(), BusStatus::done});
    EXPECT_EQ(client_->take(), "$7\r\ndoubted\r\n");
}

TEST_F(ReadsWhileTheOnlyCopyMoves, ANewReplicaThatIsDownIsNotAsked) {
    alive(kD, Liveness::down);
    publish();
    EXPECT_EQ((*client_)("GET " + key_), "$-1\r\n");
}

}  // namespace
}  // namespace torc
