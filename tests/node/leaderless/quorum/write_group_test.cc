#include "node/leaderless/quorum/write_group.h"

#include <fmt/format.h>
#include <gmock/gmock.h>

#include "control/control_plane.h"
#include "node/local/core/node_core.h"
#include "tests/node/cluster_fixture.h"

namespace torc {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::SizeIs;
using ::testing::StartsWith;

/// This node decides for all keys; B and C have them too, D is a fallback when there.
class Groups : public ClusterFixture {
  protected:
    void begin(std::initializer_list<NodeId> others = {kB, kC}, std::vector<std::string> directives = {}) {
        start_cluster(others, std::move(directives));
        client_ = &connect();
        for (int i = 0; i < 4; ++i)
            keys_.push_back(key_with_owners({self, kB, kC}, std::string(1, static_cast<char>('p' + i))));
    }
    /// In one turn; the number of the first one's merges.
    uint64_t set(size_t count, Connection& client) {
        std::string input;
        for (size_t i = 0; i < count; ++i) input += "SET " + keys_[i % keys_.size()] + " v\r\n";
        client.send_only(input);
        const std::vector<Sent> merges = sent_to(kB, BusKind::merge);
        EXPECT_THAT(merges, SizeIs(count));
        return merges.empty() ? 0 : merges[0].op();
    }
    uint64_t set(size_t count) { return set(count, *client_); }

    Connection* client_ = nullptr;
    std::vector<std::string> keys_;
};

TEST_F(Groups, WritesThatShareAFrameEachWaitForThisNodesDisk) {
    begin({kB, kC}, {"--appendfsync", "always"});
    const std::string set = fmt::format("*3\r\n$3\r\nSET\r\n${}\r\n{}\r\n$1\r\nv\r\n", keys_[0].size(), keys_[0]);
    client_->send_only(set + set);
    ack(kB, sent_to(kB, BusKind::merge).at(0).op());
    EXPECT_EQ(client_->take(), "");
    node->sync_step();
    settle();
    EXPECT_EQ(client_->take(), "+OK\r\n");
}

TEST_F(Groups, OneAnswerIsEnoughForAPipeline) {
    begin();
    const uint64_t first = set(4);
    EXPECT_EQ(client_->take(), "");
    ack_run(kC, first, 3);
    EXPECT_EQ(client_->take(), "+OK\r\n+OK\r\n+OK\r\n+OK\r\n");
    ack_run(kB, first, 3);
    ack_run(kB, first, 3);  // twice, and after the end
    EXPECT_EQ(client_->take(), "");
}

TEST_F(Groups, EachReplyLeavesWithItsOwnWrite) {
    begin();
    const uint64_t first = set(4);
    ack_run(kB, first, 1);
    EXPECT_EQ(client_->take(), "+OK\r\n+OK\r\n");
    ack(kC, first + 3);
    EXPECT_EQ(client_->take(), "");
    ack(kB, first + 2);
    EXPECT_EQ(client_->take(), "+OK\r\n+OK\r\n");
}

TEST_F(Groups, AllClientsOfATurnAreInOne) {
    begin();
    Connection& other = connect();
    workers[0]->begin_turn();
    for (Connection* client : {client_, &other}) {
        client->client->input().append("SET " + keys_[client == client_ ? 0 : 1] + " v\r\n");
        client->client->on_input();
    }
    workers[0]->end_turn();
    const std::vector<Sent> merges = sent_to(kB, BusKind::merge);
    ASSERT_THAT(merges, SizeIs(2));
    EXPECT_EQ(merges[1].op(), merges[0].op() + 1);
    ack(kB, merges[1].op());
    EXPECT_EQ(client_->take(), "");
    EXPECT_EQ(other.take(), "+OK\r\n");
}

TEST_F(Groups, ALargeTurnMakesSeveral) {
    begin();
    const uint64_t first = set(300);
    ack_run(kB, first, OpTable::kParts - 1);
    std::string replies;
    for (unsigned i = 0; i < OpTable::kParts; ++i) replies += "+OK\r\n";
    EXPECT_EQ(client_->take(), replies);
}

TEST_F(Groups, OtherTermsAreAnotherGroups) {
    begin();
    client_->send_only(fmt::format("SET {0} v\r\nTORC.WITH W all SET {1} v\r\n", keys_[0], keys_[1]));
    const std::vector<Sent> merges = sent_to(kB, BusKind::merge);
    ASSERT_THAT(merges, SizeIs(2));
    EXPECT_NE(merges[1].op(), merges[0].op() + 1);
    ack(kB, merges[0].op());
    ack(kB, merges[1].op());
    EXPECT_EQ(client_->take(), "+OK\r\n");
    ack(kC, merges[1].op());
    EXPECT_EQ(client_->take(), "+OK\r\n");
}

// Else the digest would be of what the replica had before, and the key fetched for nothing.
TEST_F(Groups, AReadIsAskedForBehindTheWritesBeforeIt) {
    begin();
    client_->send_only(fmt::format("SET {0} v\r\nSET {1} v\r\nGET {2}\r\n", keys_[0], keys_[1], keys_[2]));
    std::vector<BusKind> to_b, to_c;
    for (const Sent& sent : sent_to(kB)) to_b.push_back(sent.kind);
    for (const Sent& sent : sent_to(kC)) to_c.push_back(sent.kind);
    const std::vector<BusKind>& asked = to_b.size() > to_c.size() ? to_b : to_c;
    EXPECT_THAT(asked, ElementsAre(BusKind::merge, BusKind::merge, BusKind::read));
}

TEST_F(Groups, WhatNeedsNoAnswerIsSentAllTheSame) {
    begin({kB, kC}, {"--write-consistency", "one"});
    const uint64_t first = set(2);
    EXPECT_EQ(client_->take(), "+OK\r\n+OK\r\n");
    ack_run(kB, first, 1);
    ack_run(kC, first, 1);
    EXPECT_EQ(client_->take(), "");
}

TEST_F(Groups, ARefusedWriteGoesOnAlone) {
    begin({kB, kC, kD});
    const uint64_t first = set(3);
    ack(kB, first + 1, BusStatus::refused);
    const std::vector<Sent> hints = sent_to(kD, BusKind::merge);
    ASSERT_THAT(hints, SizeIs(1));
    EXPECT_EQ(decode_merge(hints[0].body)->reason, MergeReason::stand_in);
    ack(kB, first);
    ack(kB, first + 2);
    EXPECT_EQ(client_->take(), "+OK\r\n");
    // By its old number, from a replica that has heard no other.
    ack(kC, first + 1);
    EXPECT_EQ(client_->take(), "+OK\r\n+OK\r\n");
}

TEST_F(Groups, ALostReplicaIsStoodInForWriteByWrite) {
    begin({kB, kC, kD});
    const uint64_t first = set(3);
    ack(kC, first);
    EXPECT_EQ(client_->take(), "+OK\r\n");
    unlink(kB);
    // Answered or not: each wants its three copies.
    const std::vector<Sent> hints = sent_to(kD, BusKind::merge);
    ASSERT_THAT(hints, SizeIs(3));
    for (const Sent& hint : hints) ack(kD, hint.op());
    alive(kC, Liveness::suspect);
    publish();
    pass_ms(WriteOp::kSilenceMs);  // C says no more
    EXPECT_EQ(client_->take(), "+OK\r\n+OK\r\n");
}

TEST_F(Groups, WithoutAnyAnswerAllAreInDoubt) {
    begin();
    (void)set(2);
    pass_deadline();
    const std::string doubt = "-INDOUBT write may have been applied (acks 1/2)\r\n";
    EXPECT_EQ(client_->take(), doubt + doubt);
    EXPECT_EQ(core().counters.in_doubt.load(), 2u);
}

// While it stood still others may have decided: what it had decided mustn't be sent out as if it were new.
TEST_F(Groups, AfterAPauseNothingIsSentAgain) {
    begin({kB, kC, kD});
    (void)set(2);
    node->core().control->counters().pauses.fetch_add(1);
    pass_ms(1000);
    EXPECT_THAT(sent_to(kB, BusKind::merge), IsEmpty());
    pass_deadline();
    EXPECT_THAT(client_->take(), StartsWith("-INDOUBT"));
}

TEST_F(Groups, WaitCountsWhoHasAllOfThem) {
    begin();
    const uint64_t first = set(3);
    ack_run(kB, first, 2);
    EXPECT_EQ(client_->take(), "+OK\r\n+OK\r\n+OK\r\n");
    EXPECT_EQ((*client_)("WAIT 1 0"), ":1\r\n");
    ack_run(kC, first, 1);
    EXPECT_EQ((*client_)("WAIT 2 0"), "");
    ack(kC, first + 2);
    EXPECT_EQ(client_->take(), ":2\r\n");
}

// Answered before anybody else had it; who refuses it hasn't got it, whatever becomes of the others.
TEST_F(Groups, WaitDoesntCountWhoRefused) {
    begin({kB, kC}, {"--write-consistency", "one"});
    ack(kB, set(1), BusStatus::refused);
    unlink(kC);
    EXPECT_EQ(client_->take(), "+OK\r\n");
    EXPECT_EQ((*client_)("WAIT 1 100"), "");
    pass_ms(300);
    EXPECT_EQ(client_->take(), ":0\r\n");
}

TEST_F(Groups, AnswersToWhatWasNeverAskedAreIgnored) {
    begin({kB, kC, kD});
    const uint64_t first = set(2);
    ack_run(kB, first, 2);
    ack_run(kB, first + 1, 0xffff);
    ack_run(kD, first, 1);
    EXPECT_EQ(client_->take(), "");
    ack_run(kB, first, 1);
    EXPECT_EQ(client_->take(), "+OK\r\n+OK\r\n");
}

TEST_F(Groups, TheirClientsMayBeGone) {
    begin();
    const uint64_t first = set(3);
    connections.clear();
    ack(kB, first + 1, BusStatus::refused);
    ack_run(kC, first, 2);
    pass_deadline();
}

}  // namespace
}  // namespace torc
