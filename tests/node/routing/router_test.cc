// Where commands run.
#include <gmock/gmock.h>

#include "keyspace/cells/internal_commands.h"
#include "tests/node/cluster_fixture.h"

namespace torc {
namespace {

using ::testing::IsEmpty;
using ::testing::SizeIs;

/// This node stood in for a shard, and has just ceded it to the owner that is back.
class Ceding : public ClusterFixture {
  protected:
    void begin() {
        start_cluster({kB, kC});
        key_ = key_with_owners({kC, self, kB});
        shard_ = shard_of_key(key_);
        peer(kC).unsettled.set(shard_);
        publish();
    }
    void cede() {
        peer(kC).unsettled.reset(shard_);
        peer(kC).ceded.set(shard_);
        publish();
    }
    ForwardMessage forward(std::vector<std::string_view> words) {
        ForwardMessage message;
        message.op = 256;
        message.session = 3;
        message.deadline_ms = clock.wall_ms() + 2000;
        message.commands = {std::move(words)};
        return message;
    }
    void ask(const ForwardMessage& message) { feed(*link_of(kB, false), frame_of(message)); }
    /// What came back to the peer that asked.
    std::string answered() {
        const std::vector<Sent> sent = sent_to(kB, BusKind::forward_reply, false);
        if (sent.empty()) return "";
        const auto reply = decode_forward_reply(sent.front().body);
        EXPECT_TRUE(reply && reply->op == 256 && reply->status == BusStatus::done);
        return reply ? std::string(reply->bytes) : "";
    }
    /// The forward that the node sent on.
    Sent relayed() {
        const std::vector<Sent> sent = sent_to(kC, BusKind::forward);
        EXPECT_THAT(sent, SizeIs(1));
        if (sent.empty()) return {};
        const auto message = decode_forward(sent.front().body);
        EXPECT_TRUE(message && message->relayed);
        return sent.front();
    }

    std::string key_;
    ShardId shard_ = 0;
};

TEST_F(Ceding, AForwardThatCameHereAllTheSameGoesOn) {
    begin();
    cede();
    ask(forward({"SET", key_, "v", "NX"}));
    EXPECT_EQ(answered(), "");
    const Sent sent = relayed();
    EXPECT_THAT(sent_to(kC, BusKind::merge), IsEmpty());
    answer(kC, ForwardReply{sent.op(), BusStatus::done, "+OK\r\n"});
    EXPECT_EQ(answered(), "+OK\r\n");
}

TEST_F(Ceding, ARelayedFlushIsLeftToItsSenderWhenItsTargetIsSuspected) {
    begin();
    cede();
    const std::string shard = std::to_string(shard_);
    ask(forward({"flushshard", shard}));
    (void)relayed();
    peer(kC).ceded.reset(shard_);
    alive(kC, Liveness::suspect);
    publish();
    pass_ms(100);
    EXPECT_THAT(answered(), testing::StartsWith("-INDOUBT"));
}

TEST_F(Ceding, OneThatHasBeenRelayedEndsHere) {
    begin();
    cede();
    ForwardMessage message = forward({"SET", key_, "v"});
    message.relayed = true;
    ask(message);
    EXPECT_THAT(sent_to(kC, BusKind::forward), IsEmpty());
    EXPECT_THAT(sent_to(kB, BusKind::read), SizeIs(1));  // it asks before it decides
}

TEST_F(Ceding, OneThatComesFromTheEarlierOwnerThatCededToThisNodeToo) {
    begin();
    cede();
    ForwardMessage message = forward({"SET", key_, "v"});
    message.relayed = true;
    feed(link(kC, false), frame_of(message));
    const std::vector<Sent> sent = sent_to(kC, BusKind::forward_reply, false);
    ASSERT_THAT(sent, SizeIs(1));
    EXPECT_EQ(decode_forward_reply(sent.front().body)->status, BusStatus::elsewhere);
}

TEST_F(Ceding, WritesThatGoBackToTheirRelayShareOnePause) {
    constexpr uint64_t kWrites = 10;
    begin();
    const std::string key = key_with_owners({kB, self, kC});
    const ShardSet shards = ShardSet().set(shard_of_key(key));
    BackingPromises& promises = core().promises;
    promises.turn_on(0);
    promises.on_request(kB, {.number = 1, .epoch = ring.epoch, .shards = shards});
    const BackingView view{.epoch = ring.epoch,
                           .nodes = {{self, {shards, shards, {}}}, {kB, {shards, shards, shards}}}};
    const auto yes = [](auto...) { return true; };
    ASSERT_THAT(promises.answer(view, {yes, yes, ring.epoch}, clock.monotonic_ns() / 1'000'000), SizeIs(1));
    for (uint64_t write = 1; write <= kWrites; ++write) {
        ForwardMessage message = forward({"SET", key, "v"});
        message.op = 256 * write;
        message.relayed = true;
        ask(message);
    }
    EXPECT_THAT(sent_to(kB, BusKind::forward), IsEmpty());
    pass_ms(30);
    for (uint64_t write = 1; write <= kWrites; ++write) {
        const std::vector<Sent> sent = sent_to(kB, BusKind::forward);
        ASSERT_THAT(sent, SizeIs(1)) << "write " << write;
        answer(kB, ForwardReply{sent[0].op(), BusStatus::done, "+OK\r\n"});
    }
}

TEST_F(Ceding, WhatWaitedForOtherReplicasWhenTheShardWasCededGoesOn) {
    begin();
    ask(forward({"SET", key_, "v", "NX"}));
    const std::vector<Sent> reads = sent_to(kB, BusKind::read);
    ASSERT_THAT(reads, SizeIs(1));
    cede();
    answer(kB, ReadReply{reads[0].op(), BusStatus::done, 0, {}});
    const Sent sent = relayed();
    answer(kC, ForwardReply{sent.op(), BusStatus::done, "$-1\r\n"});
    EXPECT_EQ(answered(), "$-1\r\n");
}

TEST_F(Ceding, ATransactionGoesOnButNotOneThatWatchesHere) {
    begin();
    cede();
    ForwardMessage transaction = forward({"SET", key_, "v"});
    transaction.transaction = true;
    ask(transaction);
    const Sent sent = relayed();
    answer(kC, ForwardReply{sent.op(), BusStatus::done, "*1\r\n+OK\r\n"});
    EXPECT_EQ(answered(), "*1\r\n+OK\r\n");
    transaction.watches = true;
    ask(transaction);
    EXPECT_EQ(answered(), "*-1\r\n");
    EXPECT_THAT(sent_to(kC, BusKind::forward), IsEmpty());
}

TEST_F(Ceding, ReadsAreAnsweredHere) {
    begin();
    cede();
    ask(forward({"GET", key_}));
    EXPECT_THAT(sent_to(kC, BusKind::forward), IsEmpty());
}

TEST_F(Ceding, ButNotBeforeTheWritesThatWereRelayedAheadOfThem) {
    begin();
    cede();
    ask(forward({"SET", key_, "v"}));
    const Sent sent = relayed();
    ask(forward({"GET", key_}));
    EXPECT_THAT(sent_to(kB, BusKind::read), IsEmpty());
    EXPECT_THAT(sent_to(kC, BusKind::read), IsEmpty());
    answer(kC, ForwardReply{sent.op(), BusStatus::done, "+OK\r\n"});
    EXPECT_EQ(answered(), "+OK\r\n");
    EXPECT_EQ(sent_to(kB, BusKind::read).size() + sent_to(kC, BusKind::read).size(), 1u);
}

TEST_F(Ceding, WhoTookAShardOverAsksAllThatLiveForAWhile) {
    start_cluster({kB, kC});
    key_ = key_with_owners({self});
    core().unsettle(shard_of_key(key_));
    settle_all();
    publish();
    Connection& client = connect();
    EXPECT_EQ(client("SET " + key_ + " v NX"), "");
    const std::vector<Sent> reads = sent_to(kB, BusKind::read);
    ASSERT_THAT(reads, SizeIs(1));
    answer(kB, ReadReply{reads[0].op(), BusStatus::done, 0, {}});
    EXPECT_THAT(sent_to(kB, BusKind::merge), IsEmpty());  // the other may be the one who stood in
    answer(kC, ReadReply{reads[0].op(), BusStatus::done, 0, {}});
    const auto acknowledge = [&] {
        const std::vector<Sent> merges = sent_to(kB, BusKind::merge);
        ASSERT_THAT(merges, SizeIs(1));
        ack(kB, merges[0].op());
    };
    acknowledge();
    EXPECT_EQ(client.take(), "+OK\r\n");
    // One that says nothing is given up soon, and after a while nobody is asked.
    EXPECT_EQ(client("SET " + key_ + " v2"), "");
    const std::vector<Sent> again = sent_to(kB, BusKind::read);
    ASSERT_THAT(again, SizeIs(1));
    answer(kB, ReadReply{again[0].op(), BusStatus::done, 0, {}});
    EXPECT_THAT(sent_to(kB, BusKind::merge), IsEmpty());
    for (int i = 0; i < 6; ++i) pass_ms(100);
    acknowledge();  // of what it lacked, by its answer
    acknowledge();
    EXPECT_EQ(client.take(), "+OK\r\n");
    pass_ms(kTrustedAfterMs);
    EXPECT_EQ(client("SET " + key_ + " v3"), "");
    for (const Sent& sent : sent_to(kB)) EXPECT_EQ(sent.kind, BusKind::merge);
}

/// A key that this node has, and whose first owner is B.
class ReadsOfOwners : public ClusterFixture {
  protected:
    void begin(std::initializer_list<NodeId> others = {kB, kC}, std::vector<std::string> directives = {}) {
        start_cluster(others, std::move(directives));
        key_ = others.size() == 2 ? key_with_owners({kB, self}) : key_with_owners({kB, kC, self});
        client_ = &connect();
    }
    size_t forwards() { return sent_to(kB, BusKind::forward).size(); }
    /// GET, and whether it was sent on.
    bool goes_on() {
        EXPECT_EQ((*client_)("GET " + key_), "");
        return forwards() == 1;
    }

    std::string key_;
    Connection* client_ = nullptr;
};

TEST_F(ReadsOfOwners, AreAnsweredHereWhereEveryNodeHasTheKey) {
    begin();
    EXPECT_EQ((*client_)("GET " + key_), "");
    const std::vector<Sent> to_b = sent_to(kB), to_c = sent_to(kC);
    ASSERT_EQ(to_b.size() + to_c.size(), 1u);
    const Sent& read = to_b.empty() ? to_c[0] : to_b[0];
    ASSERT_EQ(read.kind, BusKind::read);
    ack(to_b.empty() ? kC : kB, read.op());
    EXPECT_EQ(client_->take(), "$-1\r\n");
}

// A write may have been acknowledged by a stand-in.
TEST_F(ReadsOfOwners, GoToTheCoordinatorWhereOthersMayStandIn) {
    begin({kB, kC, kD});
    EXPECT_TRUE(goes_on());
}

TEST_F(ReadsOfOwners, GoToTheCoordinatorWhereWritesAskForOneCopyOnly) {
    begin({kB, kC}, {"--write-consistency", "one"});
    EXPECT_TRUE(goes_on());
}

TEST_F(ReadsOfOwners, StayWhereTheCoordinatorEvicts) {
    begin({kB, kC}, {"--maxmemory", "100mb", "--maxmemory-policy", "allkeys-lru"});
    EXPECT_FALSE(goes_on());
}

TEST_F(ReadsOfOwners, GoBehindTheWritesBeforeThem) {
    begin();
    client_->send_only("SET " + key_ + " v\r\nGET " + key_ + "\r\n");
    EXPECT_EQ(forwards(), 2u);
}

// Else EXEC, there, would hold for unchanged what was read here before it changed.
TEST_F(ReadsOfOwners, GoToTheCoordinatorThatWatches) {
    begin();
    EXPECT_EQ((*client_)("WATCH " + key_), "");
    const std::vector<Sent> watch = sent_to(kB, BusKind::forward);
    ASSERT_THAT(watch, SizeIs(1));
    answer(kB, ForwardReply{watch[0].op(), BusStatus::done, "+OK\r\n"});
    EXPECT_EQ(client_->take(), "+OK\r\n");
    EXPECT_TRUE(goes_on());
}

TEST_F(ReadsOfOwners, GoToTheCoordinatorForAWhileWhenReplicasDiffered) {
    begin();
    EXPECT_EQ((*client_)("GET " + key_), "");
    const std::vector<Sent> to_b = sent_to(kB, BusKind::read), to_c = sent_to(kC, BusKind::read);
    ASSERT_EQ(to_b.size() + to_c.size(), 1u);
    const NodeId asked = to_b.empty() ? kC : kB;
    answer(asked, ReadReply{(to_b.empty() ? to_c : to_b)[0].op(), BusStatus::done, 5, {}});
    client_ = &connect();
    EXPECT_TRUE(goes_on());
    pass_ms(1100);
    client_ = &connect();
    EXPECT_FALSE(goes_on());
}

using ForwardedWalks = ClusterFixture;

TEST_F(ForwardedWalks, TheLinkThatCarriesAWalkDecidesWhetherItNamesItsShards) {
    start_cluster({kB, kC});
    for (const auto& [version, words] : {std::pair(kBusVersionMax, 3), {bus_since::kForShards - 1, 1}}) {
        unlink(kB);
        EXPECT_EQ(connect()("DBSIZE"), "");
        link(kB, true, 0, version);
        pass_ms(100);
        const Sent sent = sent_to(kB, BusKind::forward).at(0);
        const ForwardMessage forward = *decode_forward(sent.body);
        EXPECT_THAT(forward.commands.at(0), SizeIs(words));
        EXPECT_EQ(forward.commands.at(0).back(), "DBSIZE");
        pass_deadline();
    }
}

}  // namespace
}  // namespace torc
