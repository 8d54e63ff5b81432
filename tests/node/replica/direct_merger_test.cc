// Merges and digests that need no executor: what they answer, and when.
#include <gmock/gmock.h>

#include "tests/node/cluster_fixture.h"

namespace torc {
namespace {

using ::testing::IsEmpty;
using ::testing::SizeIs;

class Direct : public ClusterFixture {
  protected:
    void begin(std::vector<std::string> directives = {}) {
        start_cluster({kB, kC}, std::move(directives));
        key_ = key_with_owners({self});
        cell_ = cell_of("v", 99, stamp_now());
    }
    template <class Message>
    void ask(const Message& message) {
        feed(*link_of(kB, false), frame_of(message));
    }
    void merge(uint64_t op) { ask(MergeMessage{op, MergeReason::write, change_of(key_, cell_)}); }
    std::vector<Sent> answers() { return sent_to(kB, false); }
    static void expect_ack(const std::vector<Sent>& sent, uint64_t op, BusStatus status = BusStatus::done) {
        ASSERT_THAT(sent, SizeIs(1));
        const auto ack = decode_ack(sent[0].body);
        ASSERT_TRUE(ack.has_value());
        EXPECT_EQ(ack->op, op);
        EXPECT_EQ(ack->status, status);
    }

    std::string key_, cell_;
};

TEST_F(Direct, AMergeIsAcknowledgedWhenTheLogHasIt) {
    begin({"--appendfsync", "always"});
    merge(5);
    EXPECT_THAT(answers(), IsEmpty());
    EXPECT_EQ(core().cells[shard_of_key(key_)].keys.load(), 1);
    node->sync_step();
    settle();
    expect_ack(answers(), 5);
}

TEST_F(Direct, OneThatBringsNothingNewWaitsForWhatItFoundToo) {
    begin({"--appendfsync", "always"});
    merge(5);
    merge(6);
    EXPECT_THAT(answers(), IsEmpty());
    node->sync_step();
    settle();
    const std::vector<Sent> sent = answers();
    expect_ack(sent, 5);
    EXPECT_EQ(decode_ack(sent[0].body)->more, 1);
}

TEST_F(Direct, OneMessageAcknowledgesTheWritesOfOneTurn) {
    begin();
    std::string frame;
    append_frame_head(frame, {ring.cluster_id, ring.epoch});
    // 512 begins an operation of its own (OpTable).
    for (const uint64_t op : {256, 257, 258, 260, 261, 511, 512})
        append_message(frame, MergeMessage{op, MergeReason::write, change_of(key_, cell_)});
    feed(*link_of(kB, false), frame);
    std::vector<std::pair<uint64_t, unsigned>> runs;
    for (const Sent& sent : answers())
        runs.emplace_back(decode_ack(sent.body)->op, decode_ack(sent.body)->more);
    EXPECT_EQ(runs, (std::vector<std::pair<uint64_t, unsigned>>{{256, 2}, {260, 1}, {511, 0}, {512, 0}}));
}

TEST_F(Direct, ADigestWaitsForTheValueThatItShows) {
    begin({"--appendfsync", "always"});
    merge(0);
    ask(ReadMessage{6, false, {key_}});
    EXPECT_THAT(answers(), IsEmpty());
    node->sync_step();
    settle();
    const std::vector<Sent> sent = answers();
    ASSERT_THAT(sent, SizeIs(1));
    const auto reply = decode_read_reply(sent[0].body);
    ASSERT_TRUE(reply.has_value());
    EXPECT_EQ(reply->op, 6u);
    EXPECT_EQ(reply->digest, CellView::parse(cell_)->digest());
}

// As merges are, in runs.
TEST_F(Direct, ADigestAsExpectedIsAcknowledged) {
    begin();
    merge(0);
    const uint64_t digest = CellView::parse(cell_)->digest();
    std::string frame;
    append_frame_head(frame, {ring.cluster_id, ring.epoch});
    for (const uint64_t op : {257, 258, 259, 260})
        append_message(frame, ReadMessage{op, false, {key_}, op == 259 ? 1 : digest});
    feed(*link_of(kB, false), frame);
    const std::vector<Sent> sent = answers();
    ASSERT_THAT(sent, SizeIs(3));
    EXPECT_EQ(decode_ack(sent[0].body)->op, 257u);
    EXPECT_EQ(decode_ack(sent[0].body)->more, 1u);
    EXPECT_EQ(decode_read_reply(sent[1].body)->op, 259u);
    EXPECT_EQ(decode_read_reply(sent[1].body)->digest, digest);
    EXPECT_EQ(decode_ack(sent[2].body)->op, 260u);
}

TEST_F(Direct, WithoutALogNothingIsWaitedFor) {
    begin({"--appendonly", "no", "--save", ""});
    merge(5);
    expect_ack(answers(), 5);
}

TEST_F(Direct, ALockedShardIsWaitedForByAnExecutor) {
    begin();
    ShardLock& lock = node->core().store->shard_lock(shard_of_key(key_));
    ASSERT_TRUE(lock.try_lock());
    merge(5);
    EXPECT_THAT(answers(), IsEmpty());
    lock.unlock();
    settle();
    expect_ack(answers(), 5);
    // And the frame's end has let go of the lock that a direct merge takes.
    merge(6);
    expect_ack(answers(), 6);
    EXPECT_TRUE(lock.try_lock());
    lock.unlock();
}

TEST_F(Direct, AnAnswerToALinkThatIsGoneIsDropped) {
    begin({"--appendfsync", "always"});
    merge(5);
    unlink(kB, false);
    node->sync_step();
    settle();
    link(kB, false);
    EXPECT_THAT(answers(), IsEmpty());
}

}  // namespace
}  // namespace torc
