#include <gmock/gmock.h>

#include "keyspace/cells/internal_commands.h"
#include "tests/node/cluster_fixture.h"

namespace torc {
namespace {

/// D joins and takes C's place among the replicas of a key that this node coordinates. The key is absent.
class ReadsDuringAMove : public ClusterFixture {
  protected:
    void SetUp() override {
        start_with(3);
        begin_move();
    }
    void start_with(uint32_t copies) {
        start_cluster({kB, kC}, {}, copies);
        client_ = &connect();
        moving_ = begin_join(ring, member(kD)).value_or(ring);
        const RingTable table(moving_);
        const NodeId leaving = copies == 1 ? self : kC;
        for (int n = 0; key_.empty() || table.will_own(leaving, shard_of_key(key_)); ++n)
            key_ = key_with_owners({self}, "k" + std::to_string(n) + "-");
    }
    void begin_move() {
        ring = moving_;
        alive(kD);
        publish();
        link(kD);
    }
    void suspect(NodeId id) {
        alive(id, Liveness::suspect);
        publish();
    }
    /// Answers the one read that the node was sent.
    void confirm(NodeId id, uint64_t digest = cell_digest({})) {
        const std::vector<Sent> sent = sent_to(id, BusKind::read);
        ASSERT_THAT(sent, testing::SizeIs(1)) << id;
        answer(id, ReadReply{sent[0].op(), BusStatus::done, digest, {}});
    }

    Connection* client_ = nullptr;
    RingState moving_;
    std::string key_;
};

TEST_F(ReadsDuringAMove, TheReplicasThatStayAreEnough) {
    EXPECT_EQ((*client_)("GET " + key_), "");
    confirm(kB);
    EXPECT_EQ(client_->take(), "$-1\r\n");
    EXPECT_THAT(sent_to(kD, BusKind::read), testing::IsEmpty());
}

TEST_F(ReadsDuringAMove, AReplicaThatLeavesNeedsTheNewOneBesideIt) {
    suspect(kB);
    EXPECT_EQ((*client_)("GET " + key_), "");
    confirm(kC);
    EXPECT_EQ(client_->take(), "");
    confirm(kD);
    EXPECT_EQ(client_->take(), "$-1\r\n");
}

TEST_F(ReadsDuringAMove, SoDoesARepair) {
    suspect(kB);
    EXPECT_EQ((*client_)("GET " + key_), "");
    confirm(kC, 12345);
    confirm(kC);
    EXPECT_EQ(client_->take(), "");
    confirm(kD);
    EXPECT_EQ(client_->take(), "$-1\r\n");
}

TEST_F(ReadsDuringAMove, LevelAllNeedsTheNewReplicaToo) {
    ASSERT_EQ((*client_)("TORC.WITH R all GET " + key_), "");
    for (const NodeId id : {kB, kC}) confirm(id);
    EXPECT_EQ(client_->take(), "");
    confirm(kD);
    EXPECT_EQ(client_->take(), "$-1\r\n");
}

/// The replication factor rises from one to three.
class ReadsWhileTheFactorRises : public ReadsDuringAMove {
  protected:
    void SetUp() override {
        start_cluster({kB, kC}, {}, 1);
        client_ = &connect();
        key_ = key_with_owners({self});
        ring = begin_factor_change(ring, 3).value_or(ring);
        publish();
    }
};

TEST_F(ReadsWhileTheFactorRises, LevelAllAsksTheNewReplicas) {
    ASSERT_EQ((*client_)("CONFIG SET sloppy-quorum no read-consistency all"), "+OK\r\n");
    ASSERT_EQ((*client_)("GET " + key_), "");
    const RingTable table(ring);
    for (const NodeId id : table.next_owners(shard_of_key(key_))) {
        EXPECT_EQ(client_->take(), "");
        if (id != self) confirm(id);
    }
    EXPECT_EQ(client_->take(), "$-1\r\n");
}

/// B is drained during a read, and D takes its place. The parameter says whether the move also finishes.
class ReadsFromBeforeAMove : public ReadsDuringAMove, public testing::WithParamInterface<bool> {
  protected:
    void SetUp() override {
        start_cluster({kB, kC, kD});
        client_ = &connect();
        key_ = key_with_owners({self, kB, kC});
        moving_ = begin_leave(ring, kB).value_or(ring);
    }
    void change_ring() {
        ring = GetParam() ? finish_move(moving_).value_or(ring) : moving_;
        publish();
    }
    void expect_reply_once_confirmed_by(NodeId id) {
        for (int tick = 0; tick < 2; ++tick) pass_ms(60);
        EXPECT_EQ(client_->take(), "");
        confirm(id);
        EXPECT_EQ(client_->take(), "$-1\r\n");
    }
};
INSTANTIATE_TEST_SUITE_P(Finishes, ReadsFromBeforeAMove, testing::Bool());

TEST_P(ReadsFromBeforeAMove, ABatchNeedsAQuorumOfTheNewRing) {
    EXPECT_EQ((*client_)("GET " + key_), "");
    suspect(kC);
    change_ring();
    const std::vector<Sent> reads = sent_to(kB, BusKind::read);
    ASSERT_THAT(reads, testing::SizeIs(1));
    ack(kB, reads[0].op());
    expect_reply_once_confirmed_by(kD);
}

TEST_P(ReadsFromBeforeAMove, SoDoesASingleRead) {
    suspect(kC);
    EXPECT_EQ((*client_)("GET " + key_), "");
    change_ring();
    confirm(kB);
    expect_reply_once_confirmed_by(kD);
}

TEST_P(ReadsFromBeforeAMove, ARepairBeginsAgain) {
    EXPECT_EQ((*client_)("GET " + key_), "");
    confirm(kB, 12345);
    (void)sent_to(kC);
    change_ring();
    confirm(kB);
    expect_reply_once_confirmed_by(kC);
}

TEST_P(ReadsFromBeforeAMove, AReplicaThatStaysIsNotAskedTwice) {
    suspect(kB);
    EXPECT_EQ((*client_)("GET " + key_), "");
    change_ring();
    confirm(kC);
    EXPECT_EQ(client_->take(), "$-1\r\n");
}

/// The other replicas answer under a ring that this node doesn't have yet.
class ReadsUnderAnOldRing : public ReadsDuringAMove {
  protected:
    void SetUp() override {
        start_with(3);
        key_ = key_with_owners({self, kB});
        epoch_of_peers = ring.epoch + 1;
    }
    void adopt_newer_ring() {
        EXPECT_EQ(client_->take(), "");
        ring.epoch = epoch_of_peers;
        publish();
        settle();
    }
    void read_with_repair() {
        EXPECT_EQ((*client_)("GET " + key_), "");
        confirm(kB, 12345);
        confirm(kB);
    }
};

TEST_F(ReadsUnderAnOldRing, TheReplyLeavesWhenTheRingArrives) {
    EXPECT_EQ((*client_)("GET " + key_), "");
    confirm(kB);
    adopt_newer_ring();
    EXPECT_EQ(client_->take(), "$-1\r\n");
}

TEST_F(ReadsUnderAnOldRing, ARepairBeginsAgainWhenTheRingArrives) {
    read_with_repair();
    EXPECT_THAT(sent_to(kB, BusKind::read), testing::IsEmpty());
    adopt_newer_ring();
    confirm(kB);
    EXPECT_EQ(client_->take(), "$-1\r\n");
}

TEST_F(ReadsUnderAnOldRing, AReadFailsIfTheRingNeverArrives) {
    EXPECT_EQ((*client_)("GET " + key_), "");
    confirm(kB);
    pass_deadline();
    EXPECT_THAT(client_->take(), testing::StartsWith("-NOREPLICAS"));
}

TEST_F(ReadsUnderAnOldRing, ARepairFailsIfTheRingNeverArrives) {
    read_with_repair();
    pass_deadline();
    EXPECT_THAT(client_->take(), testing::StartsWith("-NOREPLICAS"));
}

/// D takes this node's place as the only replica of a key that was set before the move.
class ReadsWhileTheOnlyCopyMoves : public ReadsDuringAMove {
  protected:
    void SetUp() override {
        start_with(1);
        ASSERT_EQ((*client_)("SET " + key_ + " old"), "+OK\r\n");
        begin_move();
    }
    void write_in_doubt(const std::string& command) {
        (void)(*client_)(command);
        pass_deadline();
        ASSERT_THAT(client_->take(), testing::StartsWith("-INDOUBT"));
        (void)sent_to(kD);
    }
    /// Plays a D that lacks the key, and returns the reply that follows D's repair.
    std::string read_with_repair() {
        EXPECT_EQ((*client_)("GET " + key_), "");
        confirm(kD);
        confirm(kD);
        EXPECT_EQ(client_->take(), "");
        for (const Sent& repair : sent_to(kD, BusKind::merge)) answer(kD, AckMessage{repair.op()});
        return client_->take();
    }
};

TEST_F(ReadsWhileTheOnlyCopyMoves, AnEarlierWriteIsShownAtOnce) {
    EXPECT_EQ((*client_)("GET " + key_), "$3\r\nold\r\n");
}

TEST_F(ReadsWhileTheOnlyCopyMoves, WithoutSloppyQuorumsTheNewReplicaConfirmsAnEarlierWrite) {
    ASSERT_EQ((*client_)("CONFIG SET sloppy-quorum no"), "+OK\r\n");
    EXPECT_EQ(read_with_repair(), "$3\r\nold\r\n");
}

TEST_F(ReadsWhileTheOnlyCopyMoves, AWriteInDoubtIsShownOnceTheNewReplicaHasIt) {
    write_in_doubt("SET " + key_ + " new");
    publish();
    EXPECT_EQ(read_with_repair(), "$3\r\nnew\r\n");
}

TEST_F(ReadsWhileTheOnlyCopyMoves, SoIsADeletion) {
    write_in_doubt("DEL " + key_);
    EXPECT_EQ(read_with_repair(), "$-1\r\n");
}

TEST_F(ReadsWhileTheOnlyCopyMoves, ANewReplicaThatIsStillFillingConfirmsAHeavyCollectionToo) {
    write_in_doubt("DEL " + key_);
    for (int field = 0; field < 40; ++field)
        write_in_doubt("HSET " + key_ + " f" + std::to_string(field) + " " + std::string(10'000, 'v'));
    peer(kD).unsettled.set();
    publish();
    EXPECT_EQ((*client_)("HLEN " + key_), "");
    EXPECT_THAT(sent_to(kD, BusKind::read), testing::SizeIs(1));
}

TEST_F(ReadsWhileTheOnlyCopyMoves, ANewReplicaThatIsDownIsNotAsked) {
    write_in_doubt("SET " + key_ + " new");
    alive(kD, Liveness::down);
    publish();
    EXPECT_EQ((*client_)("GET " + key_), "$3\r\nnew\r\n");
}

}  // namespace
}  // namespace torc
