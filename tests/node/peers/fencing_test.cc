// Whose writes are acknowledged, when others may have decided in their sender's place.
#include <gmock/gmock.h>

#include "tests/node/cluster_fixture.h"

namespace torc {
namespace {

using ::testing::IsEmpty;
using ::testing::SizeIs;
using ::testing::StartsWith;

class Doubts : public ClusterFixture {
  protected:
    void begin() {
        start_cluster({kB, kC});
        peer(kB).incarnation = 5;
        publish();
        key_ = key_with_owners({kB});
    }
    /// How a write of B is answered, and what it's told besides.
    BusStatus merge(const std::string& value, MergeReason reason = MergeReason::write) {
        const std::string changes = change_of(key_, cell_of(value, 99, stamp_now()));
        feed(*link_of(kB, false), frame_of(MergeMessage{5, reason, changes}));
        told_.reset();
        BusStatus status = BusStatus::refused;
        for (const Sent& sent : sent_to(kB, false)) {
            if (sent.kind == BusKind::doubt) told_ = decode_doubt(sent.body);
            if (sent.kind == BusKind::ack) status = decode_ack(sent.body)->status;
        }
        return status;
    }
    bool has_key() { return core().cells[shard_of_key(key_)].keys.load() != 0; }

    std::string key_;
    std::optional<DoubtMessage> told_;
};

TEST_F(Doubts, WhoWasHeldForDownIsntAcknowledgedBeforeItSaysThatItKnows) {
    begin();
    feed(*link_of(kC, false), frame_of(DoubtMessage{kB, 5}));
    EXPECT_EQ(merge("v"), BusStatus::doubted);
    EXPECT_FALSE(has_key());
    ASSERT_TRUE(told_);
    EXPECT_EQ(told_->node, kB);
    EXPECT_EQ(told_->incarnation, 5u);
    EXPECT_EQ(merge("v", MergeReason::stand_in), BusStatus::doubted);
    EXPECT_EQ(merge("v", MergeReason::repair), BusStatus::done)
        << "what others have told it isn't its decision";
    peer(kB).incarnation = 6;
    publish();
    EXPECT_EQ(merge("w"), BusStatus::done);
    EXPECT_FALSE(told_);
}

TEST_F(Doubts, AnOlderDoubtAndAnOlderVersionChangeNothing) {
    begin();
    feed(*link_of(kC, false), frame_of(DoubtMessage{kB, 4}));
    EXPECT_EQ(merge("v"), BusStatus::done);
    feed(*link_of(kC, false), frame_of(DoubtMessage{kB, 5}));
    link(kB, false, 0, bus_since::kFencing - 1);
    EXPECT_EQ(merge("w"), BusStatus::done) << "it wouldn't know what to make of another answer";
}

// The word goes ahead of whatever is asked for in its place, on the same link.
TEST_F(Doubts, WhoDecidesInItsPlaceTellsAllOthersFirst) {
    begin();
    (void)sent_to(kB), (void)sent_to(kC);
    alive(kB, Liveness::suspect);
    peer(kB).doubted = 5;
    core().doubted.doubt(kB, 5);
    publish();
    Connection& client = connect();
    EXPECT_EQ(client("SET " + key_with_owners({kB, self}) + " v NX"), "");
    const std::vector<Sent> to_c = sent_to(kC);
    ASSERT_THAT(to_c, SizeIs(2));
    EXPECT_EQ(to_c[0].kind, BusKind::doubt);
    EXPECT_EQ(to_c[1].kind, BusKind::read);
    EXPECT_EQ(sent_to(kB, BusKind::doubt).size(), 1u) << "itself, too";
    EXPECT_EQ(merge("stale"), BusStatus::doubted);
    // Who is linked later hears it then; nobody hears it twice.
    publish();
    EXPECT_THAT(sent_to(kC, BusKind::doubt), IsEmpty());
    link(kC);
    publish();
    EXPECT_THAT(sent_to(kC, BusKind::doubt), SizeIs(1));
}

TEST_F(Doubts, WhatWasDecidedBeforeThisNodeHeardOfItIsInDoubt) {
    begin();
    core().set_incarnation(7);
    const std::string mine = key_with_owners({self, kB, kC});
    Connection& client = connect();
    EXPECT_EQ(client("SET " + mine + " v"), "");
    const std::vector<Sent> sent = sent_to(kC, BusKind::merge);
    ASSERT_THAT(sent, SizeIs(1));
    feed(*link_of(kC, false), frame_of(DoubtMessage{self, 6}));
    EXPECT_TRUE(core().settled(shard_of_key(mine))) << "that was refuted long ago";
    feed(*link_of(kC, false), frame_of(DoubtMessage{self, 7}));
    EXPECT_FALSE(core().settled(shard_of_key(mine)));
    EXPECT_EQ(core().heard_doubt_of(), 7u);
    ack(kC, sent[0].op());
    EXPECT_EQ(client.take(), "");
    pass_deadline();
    pass_deadline();
    EXPECT_THAT(client.take(), StartsWith("-INDOUBT"));
}

TEST_F(Doubts, ARefusedWriteIsSentAgainUntilItsReplicaHasHeard) {
    begin();
    const std::string mine = key_with_owners({self, kB, kC});
    Connection& client = connect();
    EXPECT_EQ(client("SET " + mine + " v"), "");
    const uint64_t op = sent_to(kC, BusKind::merge)[0].op();
    ack(kC, op, BusStatus::doubted);
    EXPECT_EQ(client.take(), "");
    pass_ms(200);
    const std::vector<Sent> again = sent_to(kC, BusKind::merge);
    ASSERT_FALSE(again.empty());
    ack(kC, again[0].op());
    EXPECT_EQ(client.take(), "+OK\r\n");
}

// B still goes by the ring before, in which it decided; somebody who decides by the next one has asked here.
TEST_F(Doubts, WritesOfAnOlderRingThanAnybodysAreNoAcknowledgements) {
    begin();
    EXPECT_EQ(merge("v"), BusStatus::done);
    epoch_of_peers = ring.epoch + 1;
    feed(*link_of(kC, false), frame_of(ReadMessage{6, true, {key_}}));
    EXPECT_THAT(sent_to(kC, BusKind::read_reply, false), SizeIs(1));
    epoch_of_peers = 0;
    EXPECT_EQ(merge("w"), BusStatus::elsewhere);
    EXPECT_EQ(merge("w", MergeReason::repair), BusStatus::done);
}

}  // namespace
}  // namespace torc
