// Commands that wait for elements on a cluster: what they would take stays for others when whoever sent them
// has gone, wherever the command is by then.
#include <gmock/gmock.h>

#include "node/local/dispatch/disk_faults.h"
#include "tests/node/cluster_fixture.h"

namespace torc {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;
using ::testing::StartsWith;

/// This node stands in for C, whose shard it is, and asks the others before it decides.
class ClusterWaits : public ClusterFixture {
  protected:
    void begin() {
        start_cluster({kB, kC});
        key_ = key_with_owners({kC, self, kB});
        peer(kC).unsettled.set(shard_of_key(key_));
        publish();
    }
    /// C has its shard again.
    void cede() {
        peer(kC).unsettled.reset(shard_of_key(key_));
        peer(kC).ceded.set(shard_of_key(key_));
        publish();
    }
    /// This node relays reads too from now on.
    void lose_the_disk() {
        core().disk = DiskState::unreadable;
        core().unsettle(shard_of_key(key_));
        cede();
    }
    void push_a_job() {
        Connection& client = connect();
        EXPECT_EQ(client("RPUSH " + key_ + " job"), "");
        others_answer();
        EXPECT_EQ(client.take(), ":1\r\n");
    }
    /// The others have nothing that this node lacks, and take what it sends them.
    void others_answer() {
        for (bool moved = true; moved;) {
            moved = false;
            for (const NodeId node : {kB, kC})
                for (const Sent& sent : sent_to(node)) {
                    moved |= sent.kind == BusKind::read || sent.kind == BusKind::merge;
                    if (sent.kind == BusKind::read)
                        answer(node, ReadReply{sent.op(), BusStatus::done, 0, {}});
                    if (sent.kind == BusKind::merge) ack(node, sent.op());
                }
        }
    }
    std::string jobs_left() { return connect()("TORC.WITH R one LLEN " + key_); }

    /// B asks for a job in the name of its client 3.
    void ask_for_a_job() { receive_from_b({"BRPOP", key_, "60"}); }
    void receive_from_b(std::vector<std::string_view> words) {
        ForwardMessage message;
        message.op = 256;
        message.session = 3;
        message.deadline_ms = clock.wall_ms() + 100'000;
        message.commands = {std::move(words)};
        feed(*link_of(kB, false), frame_of(message));
    }
    void its_client_leaves() { feed(*link_of(kB, false), frame_of(SessionEnd{3})); }
    std::vector<BusStatus> replies_to_b() {
        std::vector<BusStatus> statuses;
        for (const Sent& sent : sent_to(kB, BusKind::forward_reply, false))
            statuses.push_back(decode_forward_reply(sent.body)->status);
        return statuses;
    }

    /// In place of begin(): a client of this node pops where B coordinates, and C after it. Returns the op.
    uint64_t pop_at_b() {
        start_cluster({kB, kC, kD});
        key_ = key_with_owners({kB, kC});
        popping_ = &connect();
        EXPECT_EQ((*popping_)("BRPOP " + key_ + " 60"), "");
        return sent_to(kB, BusKind::forward).at(0).op();
    }
    void suspect_b() {
        alive(kB, Liveness::suspect);
        publish();
        pass_ms(30);
    }

    Connection* popping_ = nullptr;
    std::string key_;
};

TEST_F(ClusterWaits, WhoseClientLeftWhileOthersWereAskedTakeNothing) {
    begin();
    push_a_job();
    ask_for_a_job();
    its_client_leaves();
    others_answer();
    EXPECT_EQ(jobs_left(), ":1\r\n");
    pass_ms(100);
    ask_for_a_job();  // a new connection there, by the same number
    others_answer();
    EXPECT_EQ(jobs_left(), ":0\r\n");
}

TEST_F(ClusterWaits, OfAClientHereThatLeftMeanwhileToo) {
    begin();
    push_a_job();
    Connection& client = connect();
    EXPECT_EQ(client("BRPOP " + key_ + " 60"), "");
    client.port.left = true;
    others_answer();
    EXPECT_EQ(jobs_left(), ":1\r\n");
    EXPECT_TRUE(client.port.closed);
}

TEST_F(ClusterWaits, AndOfOneWhoseCommandCameHome) {
    begin();
    push_a_job();
    cede();
    Connection& client = connect();
    EXPECT_EQ(client("BRPOP " + key_ + " 60"), "");
    answer(kC, ForwardReply{sent_to(kC, BusKind::forward).at(0).op(), BusStatus::blocked, {}});
    peer(kC).unsettled.set(shard_of_key(key_));
    publish();
    unlink(kC);
    connections.pop_back();
    for (const Sent& sent : sent_to(kB, BusKind::read))
        answer(kB, ReadReply{sent.op(), BusStatus::done, 0, {}});
    others_answer();
    EXPECT_EQ(jobs_left(), ":1\r\n");
}

/// The relay can't know whether there's still somebody to be given what the command takes.
TEST_F(ClusterWaits, WhoRelayedOneAsksWhereItCameFrom) {
    begin();
    cede();
    ask_for_a_job();
    const std::vector<Sent> relayed = sent_to(kC, BusKind::forward);
    ASSERT_THAT(relayed, SizeIs(1));
    answer(kC, ForwardReply{relayed[0].op(), BusStatus::called, {}});
    EXPECT_THAT(sent_to(kC, BusKind::forward), IsEmpty());
    EXPECT_THAT(replies_to_b(), ElementsAre(BusStatus::called));
}

TEST_F(ClusterWaits, WhoRelayedOneTellsThatItsClientLeft) {
    begin();
    cede();
    ask_for_a_job();
    const std::vector<Sent> relayed = sent_to(kC, BusKind::forward);
    ASSERT_THAT(relayed, SizeIs(1));
    its_client_leaves();
    const std::vector<Sent> ends = sent_to(kC, BusKind::session_end);
    ASSERT_THAT(ends, SizeIs(1));
    EXPECT_EQ(decode_fixed<SessionEnd>(ends[0].body)->session, decode_forward(relayed[0].body)->session);
}

TEST_F(ClusterWaits, WhereOneWasSentAgainHearsThatItsClientLeft) {
    answer(kB, ForwardReply{pop_at_b(), BusStatus::blocked, {}});
    suspect_b();
    ASSERT_THAT(sent_to(kC, BusKind::forward), SizeIs(1));
    connections.clear();
    settle();
    EXPECT_THAT(sent_to(kC, BusKind::session_end), SizeIs(1));
}

TEST_F(ClusterWaits, ACoordinatorSaysThatOneIsBlockedAndThenOnlyCallsIt) {
    begin();
    ask_for_a_job();
    others_answer();
    EXPECT_THAT(replies_to_b(), ElementsAre(BusStatus::blocked));
    push_a_job();
    EXPECT_THAT(replies_to_b(), ElementsAre(BusStatus::called));
    Connection& reader = connect();
    EXPECT_EQ(reader("TORC.WITH R one LLEN " + key_), "");
    its_client_leaves();
    settle();
    EXPECT_EQ(reader.take(), ":1\r\n");
}

TEST_F(ClusterWaits, ARelayThatHasSaidSoDoesNotSendItAgainItself) {
    begin();
    cede();
    ask_for_a_job();
    answer(kC, ForwardReply{sent_to(kC, BusKind::forward).at(0).op(), BusStatus::blocked, {}});
    EXPECT_THAT(replies_to_b(), ElementsAre(BusStatus::blocked));
    unlink(kC);
    EXPECT_THAT(replies_to_b(), ElementsAre(BusStatus::called));
}

TEST_F(ClusterWaits, OneThatWasBlockedOutlivesItsCoordinator) {
    answer(kB, ForwardReply{pop_at_b(), BusStatus::blocked, {}});
    unlink(kB);
    suspect_b();
    EXPECT_THAT(sent_to(kC, BusKind::forward), SizeIs(1));
    EXPECT_EQ(popping_->take(), "");
}

TEST_F(ClusterWaits, AStreamReaderKeepsItsPositionInAFailover) {
    start_cluster({kB, kC, kD});
    key_ = key_with_owners({kB, kC});
    EXPECT_EQ(connect()("XREAD BLOCK 0 STREAMS " + key_ + " $"), "");
    PackedCommands resolved;
    resolved.add({"XREAD", "BLOCK", "0", "STREAMS", key_, "77-1"});
    answer(kB, ForwardReply{sent_to(kB, BusKind::forward).at(0).op(), BusStatus::blocked, resolved.bytes()});
    suspect_b();
    EXPECT_THAT(sent_to(kC, BusKind::forward).at(0).body, HasSubstr("77-1"));
}

TEST_F(ClusterWaits, ARelayPassesAStreamReadersPositionOn) {
    begin();
    lose_the_disk();
    receive_from_b({"XREAD", "BLOCK", "0", "STREAMS", key_, "$"});
    PackedCommands resolved;
    resolved.add({"XREAD", "BLOCK", "0", "STREAMS", key_, "77-1"});
    answer(kC, ForwardReply{sent_to(kC, BusKind::forward).at(0).op(), BusStatus::blocked, resolved.bytes()});
    EXPECT_THAT(sent_to(kB, BusKind::forward_reply, false).at(0).body, HasSubstr("77-1"));
}

TEST_F(ClusterWaits, AStreamReaderThatBlockedOnItsOwnNodeKeepsItsPosition) {
    begin();
    cede();
    connect()("XREAD BLOCK 0 STREAMS " + key_ + " $");
    answer(kC, ForwardReply{sent_to(kC, BusKind::forward).at(0).op(), BusStatus::elsewhere, {}});
    peer(kC).unsettled.set(shard_of_key(key_));
    publish();
    pass_ms(30);
    others_answer();
    lose_the_disk();
    reroute_blocked_commands(workers[0]->core());
    settle();
    answer(kC, ForwardReply{sent_to(kC, BusKind::forward).at(0).op(), BusStatus::called, {}});
    EXPECT_THAT(sent_to(kC, BusKind::forward).at(0).body, HasSubstr("0-0"));
}

TEST_F(ClusterWaits, OneThatWasCalledMayHaveBeenServedAndIsInDoubt) {
    const uint64_t op = pop_at_b();
    answer(kB, ForwardReply{op, BusStatus::blocked, {}});
    answer(kB, ForwardReply{op, BusStatus::called, {}});
    unlink(kB);
    suspect_b();
    EXPECT_THAT(sent_to(kC, BusKind::forward), IsEmpty());
    EXPECT_THAT(popping_->take(), StartsWith("-INDOUBT"));
}

TEST_F(ClusterWaits, OneThatASuspectHasNotAnsweredIsInDoubtAfterTheRequestTimeout) {
    pop_at_b();
    suspect_b();
    EXPECT_EQ(popping_->take(), "");
    pass_ms(2100);
    EXPECT_THAT(popping_->take(), StartsWith("-INDOUBT"));
    EXPECT_THAT(sent_to(kC, BusKind::forward), IsEmpty());
    EXPECT_THAT(sent_to(kB, BusKind::session_end), SizeIs(1));
}

TEST_F(ClusterWaits, APipelinedTransactionAndPopTakeOneRoundTripAndOneWrite) {
    start_cluster({kB, kC});
    key_ = key_with_owners({self, kB, kC});
    Connection& client = connect();
    client.send_only("MULTI\r\nRPUSH " + key_ + " job\r\nEXEC\r\nBLPOP " + key_ + " 0\r\n");
    settle();
    EXPECT_EQ(client.take(), "");
    EXPECT_EQ(jobs_left(), ":0\r\n");
    others_answer();
    EXPECT_THAT(client.take(),
                testing::AllOf(StartsWith("+OK\r\n+QUEUED\r\n*1\r\n:1\r\n"), testing::EndsWith("job\r\n")));
}

TEST_F(ClusterWaits, ATimeoutDoesNotOvertakeAnEarlierReply) {
    start_cluster({kB, kC});
    key_ = key_with_owners({self, kB, kC});
    Connection& client = connect();
    client.send_only("SET {" + key_ + "}other v\r\nBLPOP " + key_ + " 0.01\r\nPING\r\n");
    settle();
    pass_ms(120);
    EXPECT_EQ(client.take(), "");
    others_answer();
    EXPECT_EQ(client.take(), "+OK\r\n*-1\r\n+PONG\r\n");
}

TEST_F(ClusterWaits, OneThatCameHomeCanBeUnblocked) {
    begin();
    cede();
    Connection& client = connect();
    const std::string id = std::to_string(std::stoi(client("CLIENT ID").substr(1)));
    client("BRPOP " + key_ + " 60");
    answer(kC, ForwardReply{sent_to(kC, BusKind::forward).at(0).op(), BusStatus::elsewhere, {}});
    peer(kC).unsettled.set(shard_of_key(key_));
    publish();
    pass_ms(30);
    others_answer();
    EXPECT_EQ(connect()("CLIENT UNBLOCK " + id + " ERROR"), ":1\r\n");
    pass_ms(30);
    EXPECT_THAT(client.take(), StartsWith("-UNBLOCKED"));
    push_a_job();
    EXPECT_EQ(jobs_left(), ":1\r\n");
}

TEST_F(ClusterWaits, UnblockWaitsForAPopInFlightAndEndsItIfItBlocksAgain) {
    const uint64_t op = pop_at_b();
    answer(kB, ForwardReply{op, BusStatus::blocked, {}});
    answer(kB, ForwardReply{op, BusStatus::called, {}});
    const uint64_t resent = sent_to(kB, BusKind::forward).at(0).op();
    Connection& other = connect();
    EXPECT_EQ(other("CLIENT UNBLOCK " + std::to_string(popping_->client->state().id)), "");
    answer(kB, ForwardReply{resent, BusStatus::blocked, {}});
    pass_ms(30);
    pass_ms(30);
    EXPECT_EQ(other.take(), ":1\r\n");
    EXPECT_EQ(popping_->take(), "*-1\r\n");
}

}  // namespace
}  // namespace torc
