#include "node/local/psync/follower_table.h"

#include <gmock/gmock.h>

#include "engine/log/segment_set.h"
#include "rdb/rdb_reader.h"
#include "tests/node/follower_fixture.h"

namespace torc {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

std::string name_of(uint64_t offset, const std::string& id) {
    return "PSYNC " + id + " " + std::to_string(offset + 1);
}

TEST_F(FollowedNode, SendsAFileAndThenWhatChanges) {
    start({}, 2);
    Connection& client = connect(1);
    client("SET a 1");
    Connection& follower = follow();
    auto reader = RdbReader::open(file);
    ASSERT_TRUE(reader);
    EXPECT_EQ(reader->next()->key, "a");
    client("SET b 2");
    client("SET c 3");
    EXPECT_THAT(commands_of(follower.take()), ElementsAre("SELECT 0", "SET b 2", "SET c 3"));
    follower("REPLCONF ACK 30");
    const std::string info = client("INFO replication");
    EXPECT_THAT(info, HasSubstr("connected_slaves:1\r\n"));
    EXPECT_THAT(info, HasSubstr("state=online,offset=30,lag=0\r\n"));
    EXPECT_THAT(info, HasSubstr("master_replid:" + id));
    EXPECT_THAT(client("FAILOVER"), HasSubstr("not supported"));
}

TEST_F(FollowedNode, HasWhatCameWhileTheFileWasMade) {
    start();
    Connection& client = connect();
    for (int i = 0; i < 50; ++i) client("SET key" + std::to_string(i) + " before");
    Connection& follower = connect();
    follower.send_only("PSYNC ? -1\r\n");  // and no thread has begun with the file
    client.send_only("SET key7 after\r\n");
    settle();
    const std::string received = follower.take();
    const size_t stream = received.find("*2\r\n$6\r\nSELECT");
    ASSERT_NE(stream, std::string::npos);
    EXPECT_EQ(received.find("after"), received.rfind("after"));
    EXPECT_GT(received.find("after"), stream);
    EXPECT_THAT(commands_of(received.substr(stream)), ElementsAre("SELECT 0", "SET key7 after"));
}

TEST_F(FollowedNode, GoesOnWhereTheConnectionBroke) {
    start();
    Connection& client = connect();
    Connection& first = follow();
    client("SET a 1");
    const size_t got = first.take().size();
    connections.erase(connections.begin() + 1);
    client("SET b 2");
    Connection& second = connect();
    EXPECT_EQ(second("REPLCONF capa eof capa psync2"), "+OK\r\n");
    const std::string received = second(name_of(got, id));
    ASSERT_TRUE(received.starts_with("+CONTINUE " + id + "\r\n")) << received;
    EXPECT_THAT(commands_of(received.substr(received.find('\n') + 1)), ElementsAre("SET b 2"));
    EXPECT_THAT(client("INFO stats"), HasSubstr("sync_partial_ok:1\r\n"));
    // Of another stream, or of a place that there has never been.
    EXPECT_THAT(connect()(name_of(got, std::string(40, 'a'))), HasSubstr("+FULLRESYNC"));
    EXPECT_THAT(connect()(name_of(1 << 20, id)), HasSubstr("+FULLRESYNC"));
}

TEST_F(FollowedNode, KeepsNoMoreThanTheBacklogForWhoIsAway) {
    start({"--repl-backlog-size", "100000"});
    Connection& client = connect();
    follow();
    connections.erase(connections.begin() + 1);
    for (int i = 0; i < 100; ++i) client("SET a " + std::string(10'000, 'x'));
    pass_ms(1000);
    EXPECT_LT(node->core().followers.bytes(), 300'000u);
    EXPECT_THAT(connect()(name_of(0, id)), HasSubstr("+FULLRESYNC"));
}

TEST_F(FollowedNode, CostsNothingWhenNobodyHasFollowedForLong) {
    start({"--repl-backlog-ttl", "10"});
    Connection& client = connect();
    EXPECT_EQ(node->core().news_wishes.load(), 0u);
    follow();
    EXPECT_NE(node->core().news_wishes.load(), 0u);
    connections.erase(connections.begin() + 1);
    for (int i = 0; i < 12; ++i) pass_ms(1000);
    EXPECT_EQ(node->core().news_wishes.load(), 0u);
    client("SET a 1");
    EXPECT_THAT(connect()(name_of(0, id)), HasSubstr("+FULLRESYNC"));
}

TEST_F(FollowedNode, KeepsTheBacklogUnderTheLargestTimeToLive) {
    start({"--repl-backlog-ttl", "9223372036854775807"});
    connect();
    follow();
    for (int i = 0; i < 3; ++i) pass_ms(1000);
    EXPECT_NE(node->core().news_wishes.load(), 0u);
}

TEST_F(FollowedNode, ClosesWhoIsTooSlow) {
    start({"--client-output-buffer-limit", "replica 2mb 0 0"});
    Connection& client = connect();
    Connection& follower = follow();
    follower.port.reading = false;
    for (int i = 0; i < 400; ++i) client("SET a " + std::string(10'000, 'x'));
    pass_ms(1000);
    EXPECT_TRUE(follower.port.closed);
}

TEST_F(FollowedNode, WaitCountsWhoHasAcknowledged) {
    start();
    Connection& client = connect();
    Connection& follower = follow();
    client("SET a 1");
    const size_t behind = follower.take().size();
    EXPECT_EQ(client("WAIT 1 1000"), "");
    EXPECT_THAT(commands_of(follower.take()), ElementsAre("REPLCONF GETACK *"));
    EXPECT_EQ(follower("REPLCONF ACK " + std::to_string(behind)), "");
    pass_ms(100);
    EXPECT_EQ(client.take(), ":1\r\n");
}

TEST_F(FollowedNode, WaitaofConfirmsNothingThatAStartWouldLose) {
    start();
    Connection& client = connect();
    SegmentSet& segments = node->core().store->segments();
    ASSERT_TRUE(segments.freeze_manifest());  // as while the log is switched on
    client("SET a 1");
    EXPECT_EQ(client("WAITAOF 1 0 0"), "");
    ASSERT_TRUE(node->core().store->log().sync());
    pass_ms(200);
    EXPECT_EQ(client.take(), "");
    ASSERT_TRUE(segments.commit_manifest());
    pass_ms(200);
    EXPECT_EQ(client.take(), "*2\r\n:1\r\n:0\r\n");

    ASSERT_TRUE(node->core().store->set_log_enabled(false));
    client("SET a 2");
    EXPECT_EQ(client("WAITAOF 0 0 0"), "*2\r\n:0\r\n:0\r\n");
}

TEST_F(FollowedNode, WaitaofCountsWhoHasAcknowledgedAnFsync) {
    start();
    Connection& client = connect();
    Connection& follower = follow();
    client("SET a 1");
    const size_t end = follower.take().size();
    EXPECT_EQ(client("WAITAOF 0 1 0"), "");
    const std::string applied = "REPLCONF ACK " + std::to_string(end);
    for (const std::string& not_enough : {applied, applied + " FACK " + std::to_string(end - 1)}) {
        follower(not_enough);
        pass_ms(100);
        EXPECT_EQ(client.take(), "");
    }
    follower(applied + " FACK " + std::to_string(end));
    pass_ms(100);
    EXPECT_THAT(client.take(), testing::EndsWith("\r\n:1\r\n"));
}

TEST_F(FollowedNode, DropsWhoIsSilentForReplTimeout) {
    start({"--repl-timeout", "5"});
    Connection& silent = follow();
    Connection& acknowledging = follow();
    Connection& loading = follow();
    Connection& by_sync = connect();
    by_sync("SYNC");
    for (int second = 1; second <= 8; ++second) {
        acknowledging("REPLCONF ACK 0");
        loading.send_only("\n");
        pass_ms(1000);
        if (second <= 4) {
            EXPECT_FALSE(silent.port.closed);
        }
    }
    EXPECT_TRUE(silent.port.closed);
    EXPECT_FALSE(acknowledging.port.closed);
    EXPECT_FALSE(loading.port.closed);
    EXPECT_FALSE(by_sync.port.closed);
}

TEST_F(FollowedNode, GivesNoDataWhileItsOwnSourceIsOutOfReach) {
    start({"--replicaof", "127.0.0.1", "1"});
    for (const char* command : {"PSYNC ? -1", "SYNC"})
        EXPECT_THAT(connect()(command), testing::StartsWith("-NOMASTERLINK "));
    connect()("REPLICAOF NO ONE");
    follow();
}

TEST_F(FollowedNode, DropsItsFollowersBeforeItsDataAreReplaced) {
    start();
    Connection& follower = follow();
    ASSERT_TRUE(node->begin_replacing());
    settle();
    EXPECT_TRUE(follower.port.closed);
}

TEST_F(FollowedNode, AFlushMeanwhileEndsTheConnection) {
    start();
    Connection& client = connect();
    client("SET a 1");
    Connection& follower = connect();
    follower.send_only("SYNC\r\n");
    client.send_only("FLUSHALL\r\n");
    settle();
    EXPECT_TRUE(follower.port.closed);
    follow();
}

TEST_F(FollowedNode, RefusesWhatMakesNoSense) {
    start();
    Connection& client = connect();
    EXPECT_EQ(client("REPLCONF capa"), "-ERR syntax error\r\n");
    EXPECT_EQ(client("REPLCONF colour blue"), "-ERR Unrecognized REPLCONF option: colour\r\n");
    EXPECT_EQ(client("REPLCONF listening-port x"), "-ERR value is not an integer or out of range\r\n");
    EXPECT_EQ(client("PSYNC ? x"), "-ERR value is not an integer or out of range\r\n");
    EXPECT_EQ(client("REPLCONF ACK 5"), "");
    EXPECT_EQ(client("PING"), "+PONG\r\n");
}

}  // namespace
}  // namespace torc
