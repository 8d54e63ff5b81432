// Commands on values that are larger than maxmemory, through a whole node.
#include <fmt/format.h>
#include <gmock/gmock.h>

#include "tests/node/node_fixture.h"

namespace torc {
namespace {

class PageStreams : public NodeFixture {
  protected:
    static constexpr int kElements = 1200;
    static constexpr uint64_t kLimitBytes = 160 << 10;  // a value has 500 KB or more

    void SetUp() override { begin(); }
    void begin() {
        start({"--appendonly", "yes", "--maxmemory", std::to_string(kLimitBytes)});
        client_ = &connect();
    }
    void crash_and_restart() {
        stop(false);
        begin();
    }
    Store& store() { return *node->core().store; }
    std::string element(int number) const { return fmt::format("{:.<{}}", number, element_bytes_); }
    /// Fetches read ahead, so only a long list shows that the rest is unloaded.
    void use_long_list() {
        element_bytes_ = 1500;
        most_used_bytes_ = 900 << 10;
    }
    static std::string integer(int64_t value) { return fmt::format(":{}\r\n", value); }

    /// Adds the elements, 40 per command. `words_of(number)` gives the arguments for one.
    void fill(const std::string& command, const std::function<std::string(int)>& words_of) {
        for (int first = 0; first < kElements; first += 40) {
            std::string line = command;
            for (int i = first; i < first + 40; ++i) line += " " + words_of(i);
            ASSERT_EQ(call(line)[0], ':');
        }
    }
    void fill_zset() {
        fill("ZADD z", [this](int i) { return fmt::format("{} {}", i, element(i)); });
    }
    std::string call(const std::string& line) { return (*client_)(line); }
    /// Nothing evicts during or after a command, so the memory in use shows what it has kept.
    std::string call_within_limit(const std::string& line) {
        std::string reply = call(line);
        EXPECT_LT(store().used_bytes(), most_used_bytes_) << line.substr(0, 20);
        return reply;
    }
    uint64_t pages_after_freeing() {
        while (store().free_pages_step(clock.wall_ms())) {
        }
        return store().db_size(pages_of(0));
    }

    Connection* client_ = nullptr;
    int element_bytes_ = 400;
    uint64_t most_used_bytes_ = 400 << 10;  // the limit, and the pages that a fetch reads ahead
};

TEST_F(PageStreams, ListsAreSearchedInBothDirections) {
    use_long_list();
    fill("RPUSH l", [this](int i) { return element(i); });
    EXPECT_EQ(call_within_limit("LPOS l " + element(kElements - 1)), integer(kElements - 1));
    EXPECT_EQ(call_within_limit("LPOS l " + element(3) + " RANK -1"), integer(3));
    EXPECT_EQ(call_within_limit("LINSERT l BEFORE " + element(1100) + " new"), integer(kElements + 1));
    EXPECT_EQ(call_within_limit("EVAL \"return redis.call('LPOS', KEYS[1], 'new')\" 1 l"), integer(1100));
    EXPECT_EQ(call_within_limit("LREM l -1 new"), integer(1));
    EXPECT_EQ(call_within_limit("LPOS l new"), "$-1\r\n");
}

TEST_F(PageStreams, AShortRangeOfAListFetchesFewPages) {
    use_long_list();
    fill("RPUSH l", [this](int i) { return element(i); });
    crash_and_restart();
    const uint64_t reads = disk->read_operations();
    EXPECT_THAT(call("LRANGE l 600 607"), testing::EndsWith(element(607) + "\r\n"));
    EXPECT_THAT(disk->read_operations() - reads, testing::AllOf(testing::Ge(2U), testing::Lt(20U)));
}

TEST_F(PageStreams, RemovingFromEveryLeafKeepsTheRestAndTheExpiry) {
    use_long_list();
    fill("RPUSH l", [this](int i) { return i % 4 == 0 ? "often" : element(i); });
    call("EXPIRE l 1000");
    most_used_bytes_ = kLimitBytes;  // neither the old pages nor the fetched ones stay
    EXPECT_EQ(call_within_limit("LREM l 0 often"), integer(kElements / 4));
    crash_and_restart();
    (void)pages_after_freeing();
    EXPECT_EQ(call("LPOS l often"), "$-1\r\n");
    EXPECT_EQ(call("LPOS l " + element(1001)), integer(750));
    EXPECT_EQ(call("PERSIST l"), integer(1));
    call("DEL l");
    EXPECT_EQ(pages_after_freeing(), 0U);
}

TEST_F(PageStreams, ARangeOfARenamedSortedSetIsRemoved) {
    fill_zset();
    call("RENAME z y");
    EXPECT_EQ(call_within_limit("ZREMRANGEBYSCORE y 100 (800"), integer(700));
    crash_and_restart();
    (void)pages_after_freeing();
    EXPECT_EQ(call("ZRANK y " + element(800)), integer(100));
    EXPECT_EQ(call("ZSCORE y " + element(799)), "$-1\r\n");
    EXPECT_EQ(call_within_limit("ZINTERCARD 2 y y"), integer(500));
    EXPECT_EQ(call_within_limit("ZREMRANGEBYRANK y 0 -1"), integer(500));
    EXPECT_EQ(pages_after_freeing(), 0U);
}

TEST_F(PageStreams, ADiskThatTakesNoCopyLeavesTheValueAsItWas) {
    fill_zset();
    const uint64_t pages = pages_after_freeing();
    store().log().limit_growth({.by_disk = store().log().appended_bytes() + (1 << 20) + 100'000});
    EXPECT_TRUE(call("ZREMRANGEBYSCORE z 0 1000").starts_with("-OOM this command changes"));
    EXPECT_EQ(call("ZINTERCARD 2 z z"), integer(kElements));
    ASSERT_TRUE(store().log().sync());
    crash_and_restart();  // with half of a draft in the log
    EXPECT_EQ(pages_after_freeing(), pages);
    EXPECT_EQ(call("ZINTERCARD 2 z z"), integer(kElements));
}

TEST_F(PageStreams, ValuesGrowByManyPages) {
    call("SETRANGE s 9000 first");
    call("RENAME s t");
    EXPECT_EQ(call("SETRANGE t 300000 last"), integer(300'004));
    call("BF.INSERT f CAPACITY 2 EXPANSION 30000 ITEMS a b c d");
    crash_and_restart();
    (void)pages_after_freeing();
    EXPECT_EQ(call("GETRANGE t 9000 9004"), "$5\r\nfirst\r\n");
    EXPECT_EQ(call("BITPOS t 1 9005"), integer(2'400'001));
    EXPECT_EQ(call("BF.MEXISTS f a d e"), "*3\r\n:1\r\n:1\r\n:0\r\n");
    call("DEL t f");
    EXPECT_EQ(pages_after_freeing(), 0U);
}

TEST_F(PageStreams, ADiskThatTakesNoNewFilterKeepsNoPageOfIt) {
    store().log().limit_growth({.by_disk = store().log().appended_bytes() + (1 << 20) + 10'000});
    EXPECT_TRUE(call("BF.RESERVE f 0.01 1000000").starts_with("-OOM this command changes"));
    ASSERT_TRUE(store().log().sync());
    crash_and_restart();
    EXPECT_EQ(call("EXISTS f"), integer(0));
    EXPECT_EQ(pages_after_freeing(), 0U);
}

TEST_F(PageStreams, SetAlgebraNeedsMemoryOnlyForItsResult) {
    fill("SADD a", [this](int i) { return element(i); });
    fill("SADD b", [this](int i) { return element(i + 2); });
    EXPECT_EQ(call_within_limit("SINTERCARD 2 a b"), integer(kElements - 2));
    EXPECT_EQ(call_within_limit("ZDIFFSTORE d 2 a b"), integer(2));
    EXPECT_EQ(call("ZRANK d " + element(1)), integer(1));
    EXPECT_EQ(call_within_limit("SDIFFSTORE d b a"), integer(2));
    EXPECT_TRUE(call("SINTERSTORE d a b").starts_with("-OOM the result"));
    EXPECT_EQ(call("SISMEMBER d " + element(kElements)), integer(1));
}

TEST_F(PageStreams, UnionsNeedMemoryOnlyForTheirResult) {
    for (const std::string key : {"a", "b", "c", "d"})
        for (int i = 0; i < 200; ++i) call(fmt::format("SADD {} {}", key, element(i)));
    crash_and_restart();
    EXPECT_EQ(call("SUNIONSTORE s a b c d"), integer(200));
    crash_and_restart();
    EXPECT_EQ(call("ZUNIONSTORE z 4 a b c d"), integer(200));
    EXPECT_EQ(call("ZSCORE z " + element(7)), "$1\r\n4\r\n");
}

TEST_F(PageStreams, ASearchKeepsOnlyTheNearestPlaces) {
    call("CONFIG SET maxmemory 0");
    fill("GEOADD z", [this](int i) { return fmt::format("{} 50 {}", 10 + i * 0.001, element(i)); });
    crash_and_restart();
    const std::string everywhere = " z FROMLONLAT 10.5 50 BYRADIUS 500 km";
    EXPECT_EQ(call("GEOSEARCH" + everywhere + " COUNT 1"), "*1\r\n$400\r\n" + element(500) + "\r\n");
    crash_and_restart();
    EXPECT_EQ(call("GEOSEARCHSTORE d" + everywhere + " DESC COUNT 3 STOREDIST"), integer(3));
    EXPECT_EQ(call("ZRANK d " + element(kElements - 1)), integer(2));
    crash_and_restart();
    EXPECT_TRUE(call("GEOSEARCH" + everywhere).starts_with("-OOM the result"));
    EXPECT_EQ(call("ZRANGESTORE d z 0 +inf BYSCORE LIMIT 1100 20"), integer(20));
}

TEST_F(PageStreams, AGroupIsDestroyedWithItsPendingEntries) {
    call("CONFIG SET maxmemory 0");
    call("EVAL \"for i = 1, 4000 do redis.call('XADD', 'x', i, 'f', 'v') end\" 1 x");
    call("XGROUP CREATE x g 0");
    call("XREADGROUP GROUP g c STREAMS x >");
    crash_and_restart();
    call("CONFIG SET maxmemory 1500");
    EXPECT_EQ(call("XGROUP DESTROY x g"), integer(1));
    crash_and_restart();
    EXPECT_EQ(call("XINFO GROUPS x"), "*0\r\n");
    EXPECT_TRUE(call("XRANGE x - +").starts_with("*4000\r\n"));
}

TEST_F(PageStreams, SortingWithALimitKeepsOnlyTheBest) {
    use_long_list();
    fill("RPUSH l", [this](int i) { return element(1000 + i * 7 % kElements); });
    EXPECT_EQ(call_within_limit("SORT l ALPHA DESC LIMIT 5 1"),
              "*1\r\n$1500\r\n" + element(1000 + kElements - 6) + "\r\n");
    EXPECT_TRUE(call("SORT l LIMIT 0 1").starts_with("-ERR One or more scores"));
    EXPECT_TRUE(call("SORT l ALPHA LIMIT 0 1000").starts_with("-OOM the result"));
}

TEST_F(PageStreams, PendingEntriesAreSearchedAndRemoved) {
    constexpr int kEntries = 3000;
    call("CONFIG SET maxmemory 0");
    call(fmt::format("EVAL \"for i = 1, {} do redis.call('XADD', 'x', i, 'f', 'v') end\" 1 x", kEntries));
    call("XGROUP CREATE x g 0");
    call("XREADGROUP GROUP g other COUNT 5 STREAMS x >");
    call("XREADGROUP GROUP g c STREAMS x >");
    call("CONFIG SET maxmemory 60000");
    for (int i = 0; i < 10; ++i) call("PING");  // each evicts
    EXPECT_EQ(call("XPENDING x g IDLE 100000 - + 10"), "*0\r\n");
    EXPECT_EQ(call("XGROUP DELCONSUMER x g c"), integer(kEntries - 5));
    crash_and_restart();
    EXPECT_TRUE(call("XPENDING x g").starts_with("*4\r\n:5\r\n$3\r\n1-0\r\n$3\r\n5-0"));
}

TEST_F(PageStreams, BitsAreCountedAndStringsCopied) {
    for (int i = 0; i < 20; ++i) call("APPEND s " + std::string(25'000, 'a'));
    most_used_bytes_ = 480 << 10;
    EXPECT_EQ(call_within_limit("COPY s t DB 1"), integer(1));
    call("DEL s");
    crash_and_restart();
    EXPECT_EQ(pages_after_freeing(), 0U);
    call("SELECT 1");
    EXPECT_EQ(call_within_limit("BITCOUNT t"), integer(3 * 500'000));
}

TEST_F(PageStreams, AStreamIsTrimmedWithItsReferences) {
    for (int i = 1; i <= 300; ++i) call(fmt::format("XADD x {}-0 f {:.<1600}", i, i));
    call("XGROUP CREATE x g 0");
    for (int i = 0; i < 15; ++i)
        ASSERT_THAT(call("XREADGROUP GROUP g c COUNT 20 STREAMS x >"), testing::HasSubstr("x\r\n*20\r\n"));
    EXPECT_EQ(call_within_limit("XTRIM x MAXLEN 10 DELREF"), integer(290));
    crash_and_restart();
    EXPECT_THAT(call("XPENDING x g"), testing::StartsWith("*4\r\n:10\r\n$5\r\n291-0"));
    EXPECT_EQ(call("XLEN x"), integer(10));
}

TEST_F(PageStreams, ACappedStreamReusesPagesThatWereOnlyOnDisk) {
    const auto renew_all_entries = [this] {
        for (int i = 0; i < 100; ++i) call(fmt::format("XADD x MAXLEN 100 * f {:.<1600}", i));
        crash_and_restart();
        return pages_after_freeing();
    };
    const uint64_t first = renew_all_entries();
    renew_all_entries();
    EXPECT_EQ(call("XTRIM x MAXLEN 20"), integer(80));
    EXPECT_LE(renew_all_entries(), first + 2);
    EXPECT_TRUE(call("XRANGE x - +").starts_with("*100\r\n"));
}

}  // namespace
}  // namespace torc
