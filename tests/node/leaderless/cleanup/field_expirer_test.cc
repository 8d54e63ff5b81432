#include "node/leaderless/cleanup/field_expirer.h"

#include <gmock/gmock.h>

#include "tests/node/node_fixture.h"

namespace torc {
namespace {

class ExpiredFields : public NodeFixture {
  protected:
    void begin(size_t threads = 1) {
        start({"--appendonly", "yes", "--notify-keyspace-events", "KEA"}, threads);
        client_ = &connect();
    }
    std::string run(const std::string& line) { return (*client_)(line); }

    /// Gives the hash one field that stays, and `count` that expire. Hundreds of them need pages.
    void fill(const std::string& key, int count, int64_t ttl_ms, const std::string& prefix = "field:") {
        std::string pairs;
        for (int i = 0; i < count; ++i) pairs += " " + prefix + std::to_string(i) + " value";
        run("HSET " + key + " stays 1");
        const std::string options = " PX " + std::to_string(ttl_ms) + " FIELDS " + std::to_string(count);
        ASSERT_EQ(run("HSETEX " + key + options + pairs), ":1\r\n");
    }
    int removed() {
        constexpr std::string_view kName = "expired_subkeys:";
        const std::string info = run("INFO stats");
        return std::stoi(info.substr(info.find(kName) + kName.size()));
    }
    void pass_ticks(int count) {
        for (int i = 0; i < count; ++i) pass_ms(500);
    }

    Connection* client_ = nullptr;
};

TEST_F(ExpiredFields, GoEachAtItsTimeInEveryDatabase) {
    begin(2);
    run("SELECT 3");
    fill("h", 2, 60'000, "late");
    fill("h", 3, 1000);
    pass_ticks(1);
    EXPECT_EQ(removed(), 0);
    run("SWAPDB 3 5");
    pass_ticks(2);
    EXPECT_EQ(removed(), 3);
    pass_ticks(2);
    pass_ms(60'000);
    EXPECT_EQ(removed(), 5);
    run("SELECT 5");
    EXPECT_EQ(run("HKEYS h"), "*1\r\n$5\r\nstays\r\n");
    EXPECT_THAT(run("INFO keyspace"), testing::HasSubstr("db5:keys=1,expires=0"));
}

TEST_F(ExpiredFields, GoInBoundedSteps) {
    begin();
    fill("h", 600, 1000);
    const int bytes_before = std::stoi(run("MEMORY USAGE h").substr(1));
    clock.advance_ms(2000);
    workers[0]->begin_turn();
    workers[0]->on_timer();
    turn(0);
    client_->send_only("INFO stats\r\n");
    EXPECT_THAT(client_->take(), testing::HasSubstr("expired_subkeys:128\r\n"));
    settle();
    EXPECT_EQ(removed(), 600);
    EXPECT_LT(std::stoi(run("MEMORY USAGE h").substr(1)), bytes_before / 5);
}

TEST_F(ExpiredFields, AreAChangeForListenersCachesAndWatchers) {
    begin();
    fill("h", 2, 1000);
    Connection &listener = connect(), &cache = connect();
    listener("SUBSCRIBE __keyspace@0__:h");
    cache("HELLO 3");
    cache("CLIENT TRACKING on");
    cache("HGETALL h");
    run("WATCH h");
    pass_ms(5000);
    EXPECT_EQ(listener.take(), "*3\r\n$7\r\nmessage\r\n$16\r\n__keyspace@0__:h\r\n$8\r\nhexpired\r\n");
    EXPECT_EQ(cache.take(), ">2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\nh\r\n");
    run("MULTI");
    EXPECT_EQ(run("EXEC"), "*-1\r\n");
    EXPECT_EQ(run("OBJECT IDLETIME h"), ":5\r\n");
}

TEST_F(ExpiredFields, ThatAWriteRemovesHaveTheirEventFirst) {
    begin();
    fill("h", 2, 1000);
    Connection& listener = connect();
    listener("SUBSCRIBE __keyspace@0__:h");
    clock.advance_ms(2000);
    run("HSET h other 1");
    EXPECT_THAT(listener.take(), testing::ContainsRegex("hexpired.*hset"));
    pass_ticks(2);
    EXPECT_EQ(listener.take(), "");
}

TEST_F(ExpiredFields, AreFoundOnDiskAfterARestart) {
    begin();
    fill("small", 2, 1000);
    fill("paged", 600, 1000);
    fill("later", 5, 60'000);
    stop();
    clock.advance_ms(2000);
    begin();
    pass_ticks(5);
    EXPECT_EQ(removed(), 602);
    pass_ms(60'000);
    pass_ticks(5);
    EXPECT_EQ(removed(), 607);
}

TEST_F(ExpiredFields, StayWhileThisNodeMayNotExpireThem) {
    begin();
    int expected = 0;
    for (const auto& [stop, go_on] : {std::pair{"REPLICAOF host 6379", "REPLICAOF NO ONE"},
                                      {"CLIENT PAUSE 100000 WRITE", "CLIENT UNPAUSE"}}) {
        fill("h", 2, 1000);
        run(stop);
        pass_ticks(5);
        EXPECT_EQ(removed(), expected) << stop;
        run(go_on);
        pass_ticks(1);
        EXPECT_EQ(removed(), expected += 2) << go_on;
    }
}

TEST_F(ExpiredFields, AKeyThatWasReplacedMeanwhileStays) {
    begin();
    fill("h", 2, 1000);
    clock.advance_ms(2000);
    workers[0]->begin_turn();
    workers[0]->on_timer();
    run("SET h text");
    pass_ticks(2);
    EXPECT_EQ(run("GET h"), "$4\r\ntext\r\n");
}

}  // namespace
}  // namespace torc
