#include "node/local/psync/follow_board.h"

#include <gmock/gmock.h>

#include "tests/node/node_fixture.h"

namespace torc {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

constexpr std::string_view kReadonlyReply = "-READONLY You can't write against a read only replica.\r\n";

class Follow : public NodeFixture {
  public:
    /// What the followed server sends comes over such a one.
    Connection& source() {
        Connection& c = connect();
        ClientState& state = c.client->state();
        state.user = kPeerUser;
        state.access_generation = 0;
        state.source_epoch = node->following().epoch();
        return c;
    }
    void link(FollowFacts::Stage stage) {
        node->following().report(node->following().primary().number,
                                 [stage](FollowFacts& facts) { facts.stage = stage; });
    }
};

TEST_F(Follow, TheSourceAloneWrites) {
    start();
    Connection& client = connect();
    client("SET k old");
    EXPECT_EQ(client("REPLICAOF host 6379"), "+OK\r\n");
    EXPECT_EQ(client("SET k mine"), kReadonlyReply);
    EXPECT_EQ(client("DEL k"), kReadonlyReply);
    EXPECT_THAT(client("EVAL \"return redis.call('SET', KEYS[1], 1)\" 1 k"), HasSubstr("READONLY"));
    client("MULTI");
    EXPECT_EQ(client("SET k mine"), kReadonlyReply);
    EXPECT_THAT(client("EXEC"), StartsWith("-EXECABORT"));
    EXPECT_EQ(client("GET k"), "$3\r\nold\r\n");
    EXPECT_EQ(source()("SET k theirs"), "+OK\r\n");
    EXPECT_EQ(client("GET k"), "$6\r\ntheirs\r\n");

    client("CONFIG SET replica-read-only no");
    EXPECT_EQ(client("SET k mine"), "+OK\r\n");
}

TEST_F(Follow, ATransactionThatBeganBeforeIsRefusedAtItsEnd) {
    start();
    Connection& client = connect();
    client("MULTI");
    client("SET k v");
    connect()("REPLICAOF host 6379");
    EXPECT_THAT(client("EXEC"), HasSubstr("READONLY"));
}

// What a key's time says is the source's business: it may have prolonged it in the last moment.
TEST_F(Follow, WhatHasExpiredIsHiddenAndStays) {
    start();
    Connection& client = connect();
    client("REPLICAOF host 6379");
    Connection& from_source = source();
    from_source("SET k v PX 10");
    from_source("HSET h f v");
    from_source("HPEXPIRE h 10 FIELDS 1 f");
    pass_ms(2000);
    EXPECT_EQ(client("GET k"), "$-1\r\n");
    EXPECT_EQ(client("HGET h f"), "$-1\r\n");
    EXPECT_EQ(client("KEYS *"), "*0\r\n");
    EXPECT_EQ(from_source("PERSIST k"), ":1\r\n");
    EXPECT_EQ(from_source("HPERSIST h FIELDS 1 f"), "*1\r\n:1\r\n");
    EXPECT_EQ(client("GET k"), "$1\r\nv\r\n");
    EXPECT_EQ(client("HGET h f"), "$1\r\nv\r\n");
    // A time that is over by now wasn't where it was set.
    EXPECT_EQ(from_source("PEXPIREAT k 1000"), ":1\r\n");
    EXPECT_EQ(client("EXISTS k"), ":0\r\n");
    EXPECT_EQ(from_source("EXISTS k"), ":1\r\n");

    client("REPLICAOF NO ONE");
    pass_ms(2000);
    EXPECT_EQ(client("DBSIZE"), ":1\r\n");
}

TEST_F(Follow, NothingOfTheSourceRunsAfterTheEnd) {
    start();
    Connection& client = connect();
    client("REPLICAOF host 6379");
    Connection& from_source = source();
    from_source("SET k theirs");
    client("REPLICAOF NO ONE");
    client("SET k mine");
    EXPECT_EQ(from_source("SET k late"), "-ERR This node no longer replicates from that primary\r\n");
    // Not even when there's another one by now.
    client("REPLICAOF other 6379");
    EXPECT_EQ(from_source("SET k late"), "-ERR This node no longer replicates from that primary\r\n");
    EXPECT_EQ(client("GET k"), "$4\r\nmine\r\n");
}

TEST_F(Follow, StaleDataAreServedOrNot) {
    start({"--replicaof", "host 6379"});
    Connection& client = connect();
    EXPECT_EQ(client("GET k"), "$-1\r\n");
    client("CONFIG SET replica-serve-stale-data no");
    EXPECT_THAT(client("GET k"), StartsWith("-MASTERDOWN Link with MASTER is down"));
    EXPECT_THAT(client("INFO replication"), HasSubstr("master_link_status:down"));
    link(FollowFacts::Stage::connected);
    EXPECT_EQ(client("GET k"), "$-1\r\n");
}

TEST_F(Follow, MemoryThatRunsShortCostsNoKeys) {
    start({"--maxmemory", "1mb", "--maxmemory-policy", "allkeys-lru", "--replicaof", "host 6379"});
    Connection& from_source = source();
    for (int i = 0; i < 300; ++i)
        ASSERT_EQ(from_source("SET k" + std::to_string(i) + " " + std::string(10'000, 'v')), "+OK\r\n");
    EXPECT_EQ(connect()("DBSIZE"), ":300\r\n");
}

TEST(FollowBoard, TellsOfWishesAndTakesReportsOnTheLastOne) {
    SimClock clock;
    FollowBoard board(clock);
    int told = 0;
    board.on_primary_change([&] { ++told; });
    EXPECT_TRUE(board.follow("a", 1));
    EXPECT_FALSE(board.follow("a", 1));
    const auto first = board.primary();
    EXPECT_TRUE(board.follow("b", 1));
    EXPECT_EQ(board.epoch(), first.epoch) << "nobody could write between the two";
    board.report(first.number, [](FollowFacts& facts) { facts.offset = 5; });
    EXPECT_EQ(board.facts().offset, 0);
    board.report(board.primary().number, [](FollowFacts& facts) { facts.offset = 6; });
    EXPECT_EQ(board.facts().offset, 6);
    board.stop_following();
    EXPECT_FALSE(board.facts().follows());
    EXPECT_TRUE(board.follow("b", 1));
    EXPECT_NE(board.epoch(), first.epoch);
    EXPECT_EQ(told, 4);
}

}  // namespace
}  // namespace torc
