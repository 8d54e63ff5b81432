#include "node/leaderless/quorum/join_op.h"

#include <gmock/gmock.h>

#include "keyspace/cells/internal_commands.h"
#include "tests/node/cluster_fixture.h"
#include "tests/repl/paged_fixture.h"

namespace torc {
namespace {

using ::testing::IsEmpty;
using ::testing::SizeIs;
using ::testing::StartsWith;

/// This node is the first owner of the key, but its copy of the shard isn't to be trusted.
class Joins : public ClusterFixture {
  protected:
    void begin(std::initializer_list<NodeId> others = {kB, kC}, std::vector<std::string> directives = {}) {
        start_cluster(others, std::move(directives));
        client_ = &connect();
        key_ = key_with_owners({self, kB, kC});
        core().unsettle(shard_of_key(key_));
        for (const NodeId id : others) peer(id).unsettled.set(shard_of_key(key_));
        publish();
    }
    Sent read_to(NodeId id) {
        const std::vector<Sent> sent = sent_to(id, BusKind::read);
        EXPECT_THAT(sent, SizeIs(1)) << id;
        return sent.empty() ? Sent{} : sent[0];
    }
    void answer_with(NodeId from, uint64_t op, const std::string& changes,
                     BusStatus status = BusStatus::done) {
        answer(from, ReadReply{op, status, 0, changes});
    }

    Connection* client_ = nullptr;
    std::string key_;
};

TEST_F(Joins, AnUnsettledCopyIsJoinedBeforeItsRead) {
    begin();
    EXPECT_EQ((*client_)("GET " + key_), "");
    const Sent read = read_to(kB);
    const auto decoded = decode_read(read.body);
    ASSERT_TRUE(decoded && decoded->cells);
    EXPECT_THAT(decoded->keys, ::testing::ElementsAre(key_));
    (void)read_to(kC);
    const std::string change = change_of(key_, cell_of("theirs", 99, stamp_now()));
    answer_with(kB, read.op(), change);
    EXPECT_EQ(client_->take(), "$6\r\ntheirs\r\n");
    // Who had it isn't told again.
    EXPECT_THAT(sent_to(kB), IsEmpty());
    EXPECT_EQ(core().counters.quorum_joins.load(), 1u);
    answer_with(kC, read.op(), change);
}

TEST_F(Joins, AWriteGoesOnFromWhatTheOthersHave) {
    begin();
    EXPECT_EQ((*client_)("APPEND " + key_ + " +ours"), "");
    const Sent read = read_to(kC);
    answer_with(kC, read.op(), change_of(key_, cell_of("theirs", 99, stamp_now())));
    EXPECT_EQ(client_->take(), "");
    const std::vector<Sent> merges = sent_to(kB, BusKind::merge);
    ASSERT_THAT(merges, SizeIs(1));
    ack(kB, merges[0].op());
    EXPECT_EQ(client_->take(), ":11\r\n");
}

// Found by seed 77 of the simulator: with its join refused for want of memory a write went on with what it
// had.
TEST_F(Joins, WantOfMemoryDoesntKeepAwayWhatTheOthersHave) {
    begin();
    ASSERT_TRUE(config->set({{"maxmemory", "1"}}));
    EXPECT_EQ((*client_)("DEL " + key_), "");
    const uint64_t op = read_to(kB).op();
    (void)read_to(kC);
    const std::string change = change_of(key_, cell_of("theirs", 99, stamp_now()));
    answer_with(kB, op, change);
    answer_with(kC, op, change);
    for (const NodeId id : {kB, kC})
        for (const Sent& merge : sent_to(id, BusKind::merge)) ack(id, merge.op());
    EXPECT_EQ(client_->take(), ":1\r\n");
}

// A read may not go back in time: who answered with less is brought up to date first.
TEST_F(Joins, WhoIsBehindIsRepairedBeforeTheReplyLeaves) {
    begin();
    ASSERT_TRUE(config->set({{"read-consistency", "all"}}));
    EXPECT_EQ((*client_)("GET " + key_), "");
    const uint64_t op = read_to(kB).op();
    answer_with(kB, op, change_of(key_, cell_of("new", 99, stamp_now())));
    EXPECT_EQ(client_->take(), "");
    answer_with(kC, op, "");
    EXPECT_EQ(client_->take(), "");
    const std::vector<Sent> repairs = sent_to(kC, BusKind::merge);
    ASSERT_THAT(repairs, SizeIs(1));
    EXPECT_EQ(decode_merge(repairs[0].body)->reason, MergeReason::repair);
    EXPECT_THAT(sent_to(kB, BusKind::merge), IsEmpty());
    ack(kC, op);
    EXPECT_EQ(client_->take(), "$3\r\nnew\r\n");
    EXPECT_EQ(core().counters.read_repairs.load(), 1u);
}

TEST_F(Joins, AfterALostRepairAMajorityMustHaveWhatWasRead) {
    begin();
    ASSERT_TRUE(config->set({{"read-consistency", "all"}}));
    EXPECT_EQ((*client_)("GET " + key_), "");
    const uint64_t op = read_to(kB).op();
    const std::string cell = cell_of("new", 99, stamp_now());
    answer_with(kB, op, change_of(key_, cell));
    answer_with(kC, op, "");
    EXPECT_EQ(client_->take(), "");
    unlink(kC);
    EXPECT_EQ(client_->take(), "");
    const uint64_t digest = cell_digest(cell);
    answer(kB, ReadReply{read_to(kB).op(), BusStatus::done, combined_digest({&digest, 1}), {}});
    EXPECT_EQ(client_->take(), "$3\r\nnew\r\n");
}

TEST_F(Joins, ARepairWithoutALinkCountsAsLost) {
    begin();
    ASSERT_TRUE(config->set({{"read-consistency", "all"}}));
    EXPECT_EQ((*client_)("GET " + key_), "");
    const uint64_t op = read_to(kB).op();
    const std::string cell = cell_of("new", 99, stamp_now());
    answer_with(kC, op, "");
    unlink(kC);
    answer_with(kB, op, change_of(key_, cell));
    EXPECT_EQ(client_->take(), "");
    const uint64_t digest = cell_digest(cell);
    answer(kB, ReadReply{read_to(kB).op(), BusStatus::done, combined_digest({&digest, 1}), {}});
    EXPECT_EQ(client_->take(), "$3\r\nnew\r\n");
}

/// Only this node has the key's value. B has answered a read of it without, and C hasn't answered.
class FailedRepairs : public Joins {
  protected:
    void SetUp() override {
        begin();
        EXPECT_EQ((*client_)("TORC.WITH W one SET " + key_ + " new"), "");
        answer_with(kB, read_to(kB).op(), "");
        EXPECT_EQ(client_->take(), "+OK\r\n");
        pass_ms(10);
        for (const NodeId id : {kB, kC}) (void)sent_to(id);

        EXPECT_EQ((*client_)("GET " + key_), "");
        op_ = read_to(kB).op();
        answer_with(kB, op_, "");
        EXPECT_THAT(sent_to(kB, BusKind::merge), SizeIs(1));
        EXPECT_THAT(sent_to(kC, BusKind::merge), IsEmpty());
    }
    void expect_reply_once_c_has_confirmed() {
        EXPECT_EQ(client_->take(), "");
        const std::vector<Sent> repairs = sent_to(kC, BusKind::merge);
        ASSERT_THAT(repairs, SizeIs(1));
        EXPECT_THAT(decode_merge(repairs[0].body)->changes, ::testing::HasSubstr("new"));
        ack(kC, op_);
        EXPECT_EQ(client_->take(), "$3\r\nnew\r\n");
    }

    uint64_t op_ = 0;
};

TEST_F(FailedRepairs, AnotherReplicaTakesWhatOneRefuses) {
    ack(kB, op_, BusStatus::refused);
    expect_reply_once_c_has_confirmed();
}

TEST_F(FailedRepairs, AnotherReplicaTakesThePlaceOfASilentOne) {
    pass_ms(300);
    expect_reply_once_c_has_confirmed();
}

TEST_F(FailedRepairs, TheReadIsAnsweredIfAllRefuse) {
    ack(kB, op_, BusStatus::refused);
    ack(kC, op_, BusStatus::refused);
    EXPECT_EQ(client_->take(), "$3\r\nnew\r\n");
}

TEST_F(FailedRepairs, TheReadFailsIfAllAreSilent) {
    pass_ms(5100);
    EXPECT_THAT(client_->take(), StartsWith("-NOREPLICAS"));
}

TEST_F(FailedRepairs, AnOverloadedReplicaIsComparedAgain) {
    alive(kC, Liveness::down);
    publish();
    unlink(kC);
    ack(kB, op_, BusStatus::later);
    EXPECT_EQ(client_->take(), "");
    EXPECT_FALSE(decode_read(read_to(kB).body)->cells);
}

/// Only this node has a list in pages. C is down, and B has answered a read of the list without it.
class FailedRepairsOfPagedCells : public Joins {
  protected:
    void SetUp() override {
        begin();
        const auto push = paged_test::push_long_element;
        std::string first;
        write_record(first, {}, {99, stamp_now()}, ValueType::list, push({}, nullptr), kNoExpiry);
        write_from_c(first);
        paged_test::PagedCopy writer(first);
        for (Stamp i = 2; i <= 40; ++i) write_from_c(writer.write({99, stamp_now() + i}, push));
        alive(kC, Liveness::down);
        publish();
        unlink(kC);

        EXPECT_EQ((*client_)("LLEN " + key_), "");
        answer_with(kB, read_to(kB).op(), "");
    }
    void write_from_c(const std::string& cell) {
        feed(*link_of(kC, false), frame_of(MergeMessage{0, MergeReason::write, change_of(key_, cell)}));
    }
    /// B tells the reconciler that it lacks the key, and answers the cell that it is then sent with `status`.
    void reconcile_with_b(BusStatus status) {
        answer_with(kB, read_to(kB).op(), "");
        const std::vector<Sent> pushes = sent_to(kB, BusKind::merge);
        ASSERT_THAT(pushes, SizeIs(1));
        ack(kB, pushes[0].op(), status);
    }
};

TEST_F(FailedRepairsOfPagedCells, TheReadWaitsForAnOverloadedReplica) {
    reconcile_with_b(BusStatus::later);
    EXPECT_EQ(client_->take(), "");
    pass_ms(1100);  // the reconciler pauses for a second
    pass_ms(100);
    EXPECT_EQ(client_->take(), "");
    reconcile_with_b(BusStatus::done);
    EXPECT_EQ(client_->take(), ":40\r\n");
}

TEST_F(FailedRepairsOfPagedCells, TheReadFailsIfNoRepairIsConfirmedInTime) {
    reconcile_with_b(BusStatus::later);
    pass_ms(5100);
    EXPECT_THAT(client_->take(), StartsWith("-NOREPLICAS"));
}

TEST_F(FailedRepairsOfPagedCells, ReadsAreAnsweredAfterARefusal) {
    reconcile_with_b(BusStatus::refused);
    EXPECT_EQ(client_->take(), ":40\r\n");
    EXPECT_EQ((*client_)("LLEN " + key_), "");
    answer_with(kB, read_to(kB).op(), "");
    EXPECT_EQ(client_->take(), ":40\r\n");
}

TEST_F(Joins, AReadBelowItsLevelIsRefusedAndAWriteGoesOn) {
    begin();
    EXPECT_EQ((*client_)("GET " + key_), "");
    const uint64_t op = read_to(kB).op();
    answer_with(kB, op, "", BusStatus::refused);
    EXPECT_EQ(client_->take(), "");
    unlink(kC);
    pass_deadline();
    EXPECT_THAT(client_->take(), StartsWith("-NOREPLICAS"));
    EXPECT_EQ(core().counters.no_replicas.load(), 1u);

    link(kC);
    EXPECT_EQ((*client_)("SET " + key_ + " v"), "");
    (void)sent_to(kB);
    (void)sent_to(kC);
    unlink(kC);
    link(kC);
    pass_ms(3000);  // half the time is for the question
    const std::vector<Sent> merges = sent_to(kC, BusKind::merge);
    ASSERT_THAT(merges, SizeIs(1));
    ack(kC, merges[0].op());
    EXPECT_EQ(client_->take(), "+OK\r\n");
}

TEST_F(Joins, WithoutAnAnswerInTimeAReadIsRefused) {
    begin();
    EXPECT_EQ((*client_)("GET " + key_), "");
    pass_ms(5100);
    EXPECT_THAT(client_->take(), StartsWith("-NOREPLICAS"));
    EXPECT_EQ((*client_)("PING"), "+PONG\r\n");
}

TEST_F(Joins, NonsenseFromAReplicaChangesNothing) {
    begin();
    for (const std::string& nonsense : {std::string("x"), std::string(8, '\xff'), change_of(key_, "no cell"),
                                        change_of(key_, cell_of("v", 99, stamp_now())) + "rest"}) {
        EXPECT_EQ((*client_)("GET " + key_), "");
        const uint64_t op = read_to(kB).op();
        (void)sent_to(kC);
        answer_with(kB, op, nonsense);
        pass_ms(5100);
        EXPECT_NE(client_->take(), "");
        (void)sent_to(kB);
    }
}

TEST_F(Joins, TheDeadlineMayComeWhileTheMergeWaits) {
    begin();
    EXPECT_EQ((*client_)("GET " + key_), "");
    const uint64_t op = read_to(kB).op();
    ShardLock& lock = node->core().store->shard_lock(shard_of_key(key_));
    ASSERT_TRUE(lock.try_lock());
    answer_with(kB, op, change_of(key_, cell_of("theirs", 99, stamp_now())));
    EXPECT_EQ(client_->take(), "");
    pass_ms(5100);
    lock.unlock();
    settle();
    EXPECT_NE(client_->take(), "");
    EXPECT_EQ((*client_)("PING"), "+PONG\r\n");
}

TEST_F(Joins, TheClientMayBeGone) {
    begin();
    EXPECT_EQ((*client_)("GET " + key_), "");
    const uint64_t op = read_to(kB).op();
    connections.clear();
    answer_with(kB, op, change_of(key_, cell_of("theirs", 99, stamp_now())));
    answer_with(kC, op, "");
    pass_ms(6000);
}

TEST_F(Joins, ALevelOfOneTakesWhatIsHere) {
    begin({kB, kC}, {"--read-consistency", "one"});
    EXPECT_EQ((*client_)("GET " + key_), "$-1\r\n");
    EXPECT_THAT(sent_to(kB), IsEmpty());
}

TEST_F(Joins, ASubstituteWithoutACopyAsksToo) {
    begin({kB, kC, kD});
    const std::string key = key_with_owners({kB, kC, kD});
    for (const NodeId id : {kB, kC, kD}) alive(id, Liveness::down);
    publish();
    for (const NodeId id : {kB, kC, kD}) unlink(id);
    EXPECT_THAT((*client_)("GET " + key), StartsWith("-NOREPLICAS"));
    EXPECT_THAT((*client_)("SET " + key + " v"), StartsWith("-NOREPLICAS"));
}

/// This node copies a key of which it is no replica. Only B has the value, and the repair of C is lost.
class RepairsByAnotherNode : public Joins {
  protected:
    void SetUp() override {
        start_cluster({kB, kC, kD});
        client_ = &connect();
        const std::string source = key_with_owners({kB, kC, kD});
        EXPECT_EQ((*client_)("COPY " + source + " " + key_with_owners({self, kB, kC})), "");
        op_ = read_to(kB).op();
        answer_with(kB, op_, change_of(source, cell_of("new", 99, stamp_now())));
        answer_with(kC, op_, "");
        ack(kC, op_, BusStatus::later);
        EXPECT_EQ(client_->take(), "");
    }

    uint64_t op_ = 0;
};

TEST_F(RepairsByAnotherNode, TheCommandFailsIfNoQuorumHasTheValue) {
    ack(kD, op_, BusStatus::later);
    EXPECT_THAT(client_->take(), StartsWith("-NOREPLICAS"));
}

TEST_F(RepairsByAnotherNode, TheCommandRunsIfTheThirdReplicaConfirms) {
    ack(kD, op_);
    for (const Sent& write : sent_to(kB, BusKind::merge)) ack(kB, write.op());
    EXPECT_EQ(client_->take(), ":1\r\n");
}

/// The key has three copies on four owners. The fourth was a replica before a switch, and is down.
class JoinsAfterASwitch : public Joins {
  protected:
    void SetUp() override {
        start_cluster({kB, kC, kD}, {"--key-policy", "k", "replication-factor=3"}, 4);
        client_ = &connect();
        key_ = "k{" + key_with_owners({self}) + "}";
        const RingTable table(ring);
        const auto owners = table.owners(shard_of_key(key_));
        owners_.assign(owners.begin(), owners.end());
        take_down(owners_[3]);
    }
    void take_down(NodeId id) {
        alive(id, Liveness::down);
        publish();
        auto topology = std::make_shared<Topology>(*core().topology());
        topology->former_replicas = {
            {.node = owners_[3], .copies = 3, .shards = ~ShardSet(), .was_absent = true}};
        core().publish(std::move(topology));
        settle();
    }

    std::vector<NodeId> owners_;
};

TEST_F(JoinsAfterASwitch, AllPresentReplicasMakeUpForOneFormerReplica) {
    EXPECT_EQ((*client_)("GET " + key_), "");
    const uint64_t op = read_to(owners_[1]).op();
    answer_with(owners_[1], op, "");
    EXPECT_EQ(client_->take(), "");
    answer_with(owners_[2], op, change_of(key_, cell_of("old", 99, stamp_now())));
    ack(owners_[1], op);
    EXPECT_EQ(client_->take(), "$3\r\nold\r\n");
}

TEST_F(JoinsAfterASwitch, TwoSilentNodesMayHaveBeenAMajority) {
    take_down(owners_[2]);
    EXPECT_THAT((*client_)("GET " + key_), StartsWith("-NOREPLICAS"));
}

}  // namespace
}  // namespace torc
