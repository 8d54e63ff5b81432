#include "node/local/core/shared_frame.h"

#include "tests/node/node_fixture.h"

namespace torc {
namespace {

class SharedFrames : public NodeFixture {
  public:
    /// How many records a pipeline adds to the log.
    uint64_t logged_by(Connection& connection, std::string_view commands) {
        const Log& log = node->core().store->log();
        const Lsn before = log.last_lsn();
        replies = connection(commands);
        return log.last_lsn() - before;
    }
    /// A list in pages.
    void fill(Connection& connection, const std::string& key) {
        for (int i = 0; i < 40; ++i) {
            std::string command = "RPUSH " + key;
            for (int each = 0; each < 20; ++each) command += " element:" + std::to_string(i * 20 + each);
            (void)connection(command);
        }
    }
    void crash_and_restart() {
        stop(false);
        disk->crash();
        start();
    }

    std::string replies;
};

std::string resp(const std::vector<std::string>& words) {
    std::string bytes = "*" + std::to_string(words.size()) + "\r\n";
    for (const std::string& word : words) bytes += "$" + std::to_string(word.size()) + "\r\n" + word + "\r\n";
    return bytes;
}

TEST_F(SharedFrames, WhatSeveralCommandsChangeIsWrittenOnce) {
    start();
    Connection& c = connect();
    fill(c, "list");
    const std::string push = resp({"LPUSH", "list", "x"});
    std::string many;
    for (int i = 0; i < 16; ++i) many += push;
    (void)c(push + many);  // fills the first page, and makes another
    const uint64_t one = logged_by(c, push);
    EXPECT_EQ(one, 2u) << "a page and the key's record";
    EXPECT_EQ(logged_by(c, many), one);
    EXPECT_TRUE(replies.ends_with(":834\r\n")) << replies;
    crash_and_restart();
    EXPECT_EQ(connect()("LLEN list"), ":834\r\n");
    EXPECT_EQ(connect()("LINDEX list 33"), "$1\r\nx\r\n");
    EXPECT_EQ(connect()("LINDEX list 34"), "$9\r\nelement:0\r\n");
}

TEST_F(SharedFrames, TheLastValueOfAKeyCounts) {
    start();
    Connection& c = connect();
    std::string all;
    for (int i = 0; i < 20; ++i) all += resp({"SET", "k", std::string(static_cast<size_t>(i * 10), 'v')});
    all += resp({"INCR", "{k}n"}) + resp({"SET", "k", "short"}) + resp({"INCR", "{k}n"});
    EXPECT_EQ(logged_by(c, all), 2u);
    EXPECT_EQ(logged_by(c, resp({"SET", "k", "x"}) + resp({"GETDEL", "k"}) + resp({"GET", "k"})), 2u);
    EXPECT_EQ(replies, "+OK\r\n$1\r\nx\r\n$-1\r\n");
    crash_and_restart();
    EXPECT_EQ(connect()("MGET k {k}n"), "*2\r\n$-1\r\n$1\r\n2\r\n");
}

TEST_F(SharedFrames, AnErrorInTheMiddleChangesNothingElse) {
    start();
    const std::string refused = resp({"LPUSH", "{k}a", "x"}), unknown = resp({"NONSENSE", "{k}a"});
    const std::string all = resp({"SET", "{k}a", "1"}) + refused + resp({"INCR", "{k}a"}) +
                            resp({"INCR", "{k}a"}) + unknown + resp({"INCR", "{k}a"}) + refused;
    const std::string replies = connect()(all);
    EXPECT_TRUE(replies.starts_with("+OK\r\n-WRONGTYPE")) << replies;
    EXPECT_NE(replies.find(":2\r\n:3\r\n-ERR unknown command"), std::string::npos) << replies;
    EXPECT_NE(replies.find(":4\r\n-WRONGTYPE"), std::string::npos) << replies;
    crash_and_restart();
    EXPECT_EQ(connect()("GET {k}a"), "$1\r\n4\r\n");
}

TEST_F(SharedFrames, WhereverTheProcessDiesCommandsAreWhole) {
    for (uint64_t after = 1; after < 60; after += 1 + after / 8) {
        disk = std::make_unique<SimDisk>(after);
        start();
        Connection& c = connect();
        fill(c, "{k}list");
        disk->stop_at(disk->operations() + after);
        int acknowledged = 0;
        for (int round = 0; round < 12 && !disk->stopped(); ++round) {
            std::string all;
            for (int i = 0; i < 8; ++i) all += resp({"INCR", "{k}n"}) + resp({"RPUSH", "{k}list", "x"});
            const std::string replies = c(all);
            if (replies.ends_with(":" + std::to_string(800 + 8 * (round + 1)) + "\r\n")) acknowledged += 8;
        }
        crash_and_restart();
        const std::string n = connect()("INCRBY {k}n 0"), length = connect()("LLEN {k}list");
        const int counted = std::stoi(n.substr(1)), pushed = std::stoi(length.substr(1)) - 800;
        EXPECT_GE(pushed, acknowledged) << "died at operation " << after;
        EXPECT_TRUE(counted == pushed || counted == pushed + 1) << counted << " and " << pushed;
        stop(false);
    }
}

// Invariant 13: the writer's loop doesn't come to the end of its turn.
TEST_F(SharedFrames, OthersSeeWhatIsInTheLogsBuffer) {
    start({}, 2);
    Connection& writer = connect(0);
    Connection& reader = connect(1);
    workers[0]->begin_turn();
    writer.client->input().append(resp({"SET", "k", "v"}) + resp({"SET", "k", "w"}));
    writer.client->on_input();
    reader.send_only("GET k\r\n");
    const std::string seen = reader.take();
    stop(false);
    disk->crash();
    start();
    EXPECT_EQ(connect()("GET k"), seen.empty() ? "$-1\r\n" : seen);
}

TEST_F(SharedFrames, APageThatIsOnlyOnDiskEndsTheFrame) {
    start();
    fill(connect(), "{k}list");
    crash_and_restart();
    Connection& c = connect();
    ASSERT_EQ(c("LLEN {k}list"), ":800\r\n");  // its record is in RAM, and no page
    const std::string all = resp({"INCR", "{k}n"}) + resp({"RPUSH", "{k}list", "x"}) +
                            resp({"INCR", "{k}n"}) + resp({"LPOP", "{k}list"}) + resp({"LLEN", "{k}list"});
    c.send_only(all);
    EXPECT_FALSE(hosts[0]->blocking.empty()) << "nobody reads from the disk under a lock";
    settle();
    EXPECT_EQ(c.take(), ":1\r\n:801\r\n:2\r\n$9\r\nelement:0\r\n:800\r\n");
}

TEST_F(SharedFrames, WhoeverHearsOfChangesFindsThemInTheLog) {
    start({"--notify-keyspace-events", "KEA"});
    Connection& listener = connect();
    (void)listener("SUBSCRIBE __keyevent@0__:incrby");
    Connection& c = connect();
    EXPECT_EQ(logged_by(c, resp({"INCR", "n"}) + resp({"INCR", "n"}) + resp({"INCR", "n"})), 3u);
    EXPECT_EQ(replies, ":1\r\n:2\r\n:3\r\n");
}

TEST_F(SharedFrames, WhoWaitsForElementsIsServedInBetween) {
    start();
    Connection& waiting = connect();
    ASSERT_EQ(waiting("BLPOP {k}list 0"), "");
    Connection& c = connect();
    EXPECT_EQ(c(resp({"INCR", "{k}n"}) + resp({"RPUSH", "{k}list", "a", "b"}) + resp({"LLEN", "{k}list"})),
              ":1\r\n:2\r\n:1\r\n");
    EXPECT_EQ(waiting.take(), "*2\r\n$7\r\n{k}list\r\n$1\r\na\r\n");
    crash_and_restart();
    EXPECT_EQ(connect()("LRANGE {k}list 0 -1"), "*1\r\n$1\r\nb\r\n");
}

}  // namespace
}  // namespace torc
