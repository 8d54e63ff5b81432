// Collections in pages on whole clusters: what a change costs on the bus, in health and out of it, and that
// the replicas end with the same elements.
#include <fmt/format.h>
#include <gmock/gmock.h>

#include "keyspace/cells/internal_commands.h"
#include "keyspace/keyspace.h"
#include "node/local/core/node_core.h"
#include "repl/paged/paged_cell.h"
#include "tests/sim/cluster_fixture.h"

namespace torc {
namespace {

using ::testing::StartsWith;

constexpr unsigned kThreads = 3;
constexpr int kElements = 8000;  // too many to travel in an exchange

class LargeCollections : public SimClusterFixture {
  protected:
    LargeCollections()
        : SimClusterFixture({.anti_entropy_seconds = 600, .threads = kThreads, .varies_paging = false}) {}

    void begin(unsigned machines = 3) {
        form(machines);
        key_ = keys_of({0, 1, 2}, 1)[0];
    }
    std::string await(const Reply& reply) {
        for (int n = 0; n < 5000 && reply->empty(); ++n) cluster_.run_for(kMs);
        return *reply;
    }
    /// {0} stands for the key.
    std::string call(unsigned machine, const std::string& line) {
        return await(send(machine, 1, fmt::format(fmt::runtime(line), key_)));
    }
    /// `arguments`: of redis.call(), with `k` and `i`.
    void fill(const std::string& arguments) {
        call(0, "DEL {0}");
        ASSERT_EQ(
            call(0, fmt::format("EVAL \"local k = KEYS[1] for i = 1, {} do redis.call({}) end\" 1 {{0}}",
                                kElements, arguments)),
            "$-1\r\n");
        cluster_.run_for(100 * kMs);
        ASSERT_TRUE(is_paged_cell(cell(0)));
    }
    /// From all threads at once; {1} stands for a number that is new each time.
    void race(unsigned machine, const std::vector<std::string>& lines, int rounds) {
        std::vector<Reply> replies;
        for (int round = 0; round < rounds; ++round) {
            for (unsigned lane = 1; lane <= kThreads; ++lane)
                for (const std::string& line : lines)
                    replies.push_back(send(machine, lane, fmt::format(fmt::runtime(line), key_, ++number_)));
            cluster_.run_for(100);
        }
        for (const Reply& reply : replies)
            ASSERT_THAT(await(reply), testing::AnyOf(StartsWith(":"), StartsWith("$")));
        cluster_.run_for(100 * kMs);
    }
    Store& store(unsigned machine) { return *cluster_.machine(machine).process->node().core().store; }
    std::string_view cell(unsigned machine) {
        const Record* const record =
            store(machine).lookup(0, make_key_ref(key_, store(machine).hash_seed())).record;
        return record == nullptr ? std::string_view() : record->value();
    }
    uint64_t pages(unsigned machine) { return store(machine).db_size(pages_of(0)); }
    uint64_t count(std::atomic<uint64_t> ClusterCounters::* counter) {
        uint64_t sum = 0;
        for (unsigned machine = 0; machine < cluster_.size(); ++machine)
            if (cluster_.machine(machine).process != nullptr) sum += core(machine).counters.*counter;
        return sum;
    }
    uint64_t sent_whole() { return count(&ClusterCounters::patches_unlike); }
    /// What each owner has by itself.
    std::string on_all(const std::string& read) {
        std::string first = call(0, "TORC.WITH R one " + read);
        for (const unsigned machine : {1U, 2U})
            EXPECT_TRUE(call(machine, "TORC.WITH R one " + read) == first) << read << " on " << machine;
        return first;
    }
    void expect_cheap(const std::vector<std::string>& lines, const std::string& read) {
        for (const std::string& line : lines) {
            const uint64_t before = core(0).counters.bytes_sent;
            EXPECT_NE(call(0, line).at(0), '-') << line;
            const uint64_t each = (core(0).counters.bytes_sent - before) / 2;
            EXPECT_TRUE(each > 50 && each < 350) << line << ": " << each << " bytes";
        }
        cluster_.run_for(10 * kMs);
        EXPECT_GT(on_all(read).size(), 10U * kElements);
    }
    void cut_off(unsigned machine) {
        for (unsigned other = 0; other < cluster_.size(); ++other) {
            cluster_.net.cut(machine, other, true);
            cluster_.net.cut(other, machine, true);
        }
        cluster_.run_for(8 * kS);
    }
    /// Machine 2 misses what `write` does, and no backlog has it.
    void while_away(const std::function<void()>& write) {
        cluster_.crash(2);
        write();
        cluster_.run_for(DeltaBacklog::kKeptMs * kMs + kS);
        ASSERT_TRUE(cluster_.start(2));
    }
    void await_pages(unsigned machine, uint64_t least) {
        cluster_.run_for(100 * kMs);
        for (int n = 0; n < 100'000 && pages(machine) < least; ++n) cluster_.run_for(100);
        ASSERT_GE(pages(machine), least);
    }
    void calm_down() {
        cluster_.run_for(3 * kS);
        for (int n = 0; n < 600 && !cluster_.is_quiet(); ++n) cluster_.run_for(100 * kMs);
        ASSERT_TRUE(cluster_.is_quiet());
        cluster_.run_for(3 * kS);
    }
    /// Flips a bit wherever the machine's log has this text.
    void rot(unsigned machine, std::string_view text) {
        SimDisk& disk = *cluster_.machine(machine).disk;
        const std::vector<std::string> names = *disk.list("/data");
        for (const std::string& name : names) {
            const std::string bytes = name.ends_with(".seg") ? *read_file(disk, "/data/" + name) : "";
            for (size_t at = bytes.find(text); at != std::string::npos; at = bytes.find(text, at + 1))
                disk.flip_bit("/data/" + name, at, 0);
        }
    }

    std::string key_;
    int number_ = 0;
};

TEST_F(LargeCollections, ATransactionSendsADelta) {
    begin();
    fill("'RPUSH', k, i");
    call(0, "MULTI\r\nRPUSH {0} last\r\nEXEC");
    cluster_.run_for(100 * kMs);
    EXPECT_EQ(on_all("LINDEX {0} -1"), "$4\r\nlast\r\n");
    EXPECT_EQ(sent_whole(), 0U);
}

TEST_F(LargeCollections, OneElementCostsSomeHundredBytesOnTheBus) {
    begin();
    fill("'HSET', k, 'field' .. i, i");
    expect_cheap({"HSET {0} field7 other", "HSET {0} new 1", "HINCRBY {0} field9 1", "HDEL {0} field8",
                  "HEXPIRE {0} 1000 FIELDS 1 field5", "EXPIRE {0} 10000"},
                 "HGETALL {0}");
    EXPECT_EQ(on_all("HTTL {0} FIELDS 2 field5 field6"), "*2\r\n:1000\r\n:-1\r\n");
    fill("'SADD', k, 'member' .. i");
    expect_cheap({"SADD {0} new", "SREM {0} member7", "SPOP {0}"}, "SMEMBERS {0}");
    fill("'ZADD', k, i, 'member' .. i");
    expect_cheap({"ZADD {0} 1.5 new", "ZINCRBY {0} 900 member9", "ZREM {0} member7", "ZPOPMIN {0} 2"},
                 "ZRANGE {0} 0 -1 WITHSCORES");
    fill("'RPUSH', k, 'element' .. i");
    expect_cheap({"RPUSH {0} new", "LPUSH {0} new", "LPOP {0}", "LSET {0} 1500 other", "LREM {0} 0 element77",
                  "LINSERT {0} BEFORE element2000 between", "LMOVE {0} {0} LEFT RIGHT", "LTRIM {0} 100 -100"},
                 "LRANGE {0} 0 -1");
    fill("'XADD', k, i .. '-1', 'field', i");
    expect_cheap({"XADD {0} MAXLEN 7000 * a b", "XGROUP CREATE {0} g 0",
                  "XREADGROUP GROUP g c COUNT 2 STREAMS {0} >", "XACK {0} g 1002-1", "XDEL {0} 2000-1"},
                 "XINFO STREAM {0} FULL COUNT 0");
    EXPECT_EQ(sent_whole(), 0U);
}

TEST_F(LargeCollections, ALargeStringChangesByPartsAndRacesAsAWhole) {
    begin();
    call(0, "SETRANGE {0} 999999 x");
    call(0, "TORC.WITH W all APPEND {0} y");
    const uint64_t logged = store(1).log().appended_bytes();
    expect_cheap({"SETBIT {0} 4000000 1", "APPEND {0} more", "SETRANGE {0} 5000 more", "EXPIRE {0} 1000"},
                 "GET {0}");
    EXPECT_LT(store(1).log().appended_bytes() - logged, 5000U);
    expect_cheap({"BITFIELD {0} INCRBY u8 8 1"}, "GET {0}");
    cut_off(0);
    EXPECT_EQ(call(0, "TORC.WITH W one APPEND {0} left"), ":1000009\r\n");
    EXPECT_EQ(call(1, "APPEND {0} right"), ":1000010\r\n");
    cluster_.net.heal();
    calm_down();
    EXPECT_EQ(on_all("TORC.SIBLINGS {0}"), ":2\r\n");
    for (const char* line : {"APPEND {0} 1", "APPEND {0} 2", "BITFIELD {0} SET u8 0 65", "APPEND {0} 3"})
        call(0, line);
    cluster_.run_for(kS);
    EXPECT_EQ(on_all("GETRANGE {0} -14 -1"), "$14\r\nxymoreright123\r\n");
    EXPECT_THAT(on_all("TORC.GET {0}"), testing::HasSubstr("$1000013\r\nA"));
    call(0, "PEXPIRE {0} 1");
    cluster_.run_for(5 * kS);
    EXPECT_EQ(pages(0) + pages(1) + pages(2), 0U);
}

TEST_F(LargeCollections, AStringWhoseExpiryKeepsChangingIsNotLoggedAgain) {
    begin();
    call(0, "EVAL \"redis.call('SET', KEYS[1], string.rep('x', 100000), 'EX', 100)\" 1 {0}");
    call(0, "TORC.WITH W all EXPIRE {0} 200");
    const uint64_t logged[] = {store(0).log().appended_bytes(), store(1).log().appended_bytes()};
    expect_cheap({"PEXPIRE {0} 300000", "PERSIST {0}", "EXPIREAT {0} 4000000000"}, "GET {0}");
    for (const unsigned machine : {0U, 1U})
        EXPECT_LT(store(machine).log().appended_bytes() - logged[machine], 2000U);
    EXPECT_EQ(on_all("EXPIRETIME {0}"), ":4000000000\r\n");
}

TEST_F(LargeCollections, AStringMovesIntoPagesWhileAMemberIsDown) {
    begin();
    cluster_.crash(2);
    cluster_.run_for(8 * kS);
    call(0, "BITFIELD {0} SET u8 800000 1");
    EXPECT_TRUE(is_paged_cell(cell(0)));
}

TEST_F(LargeCollections, PendingEntriesLieInPagesAndAreRepaired) {
    begin();
    fill("'XADD', k, i .. '-1', 'a', 'b'");
    const std::string pending = "XINFO STREAM {0} FULL COUNT 0";
    const uint64_t without_group = pages(2);
    call(0, "XGROUP CREATE {0} g 0");
    call(0, "XREADGROUP GROUP g c COUNT 7000 STREAMS {0} >");
    expect_cheap({"XREADGROUP GROUP g d COUNT 1 STREAMS {0} >", "XACK {0} g 5-1", "XCLAIM {0} g d 0 3000-1",
                  "XGROUP DELCONSUMER {0} g d"},
                 pending);
    while_away([this] { call(0, "XAUTOCLAIM {0} g e 0 0"); });
    calm_down();
    expect_cheap({"XACK {0} g 6-1"}, pending);
    for (const unsigned machine : {0U, 1U, 2U}) EXPECT_LT(cell(machine).size(), 1000U);
    const uint64_t with_group = pages(2);
    EXPECT_GT(with_group, without_group + 200);
    expect_cheap({"XGROUP DESTROY {0} g"}, pending);
    call(0, "XGROUP CREATE {0} h 0");
    call(0, "TORC.WITH W all XREADGROUP GROUP h c COUNT 7000 STREAMS {0} >");
    EXPECT_LE(pages(2), with_group) << "they are used again";
    EXPECT_EQ(sent_whole(), 0U);
}

TEST_F(LargeCollections, History07ABusyCollectionUnderQuorumReadsIsNeverSentWhole) {
    begin();
    fill("'HSET', k, 'field' .. i, i");
    const uint64_t before = count(&ClusterCounters::bytes_sent);
    race(0, {"HSET {0} new{1} x", "HGET {0} field7"}, 100);
    EXPECT_EQ(sent_whole(), 0U);
    EXPECT_LT(count(&ClusterCounters::bytes_sent) - before, 600 * 1500U);
    EXPECT_EQ(on_all("HLEN {0}"), ":8300\r\n");
}

TEST_F(LargeCollections, ASubstituteSendsDeltasAndWhoIsBackCatchesUp) {
    begin();
    fill("'RPUSH', k, i");
    cluster_.crash(0);
    cluster_.run_for(8 * kS);
    race(1, {"RPUSH {0} a{1} b{1}", "LPOP {0}"}, 50);
    EXPECT_EQ(sent_whole(), 0U);
    cluster_.run_for(DeltaBacklog::kKeptMs * kMs + kS);
    ASSERT_TRUE(cluster_.start(0));
    calm_down();
    EXPECT_EQ(sent_whole(), 0U);
    EXPECT_THAT(on_all("LRANGE {0} 0 -1"), StartsWith("*8150\r\n$3\r\n151\r\n"));
}

TEST_F(LargeCollections, WhoHasMissedAFewWritesIsSentOnlyThese) {
    begin();
    fill("'SADD', k, i");
    cluster_.crash(2);
    race(0, {"SADD {0} new{1}"}, 10);
    ASSERT_TRUE(cluster_.start(2));
    calm_down();
    EXPECT_EQ(on_all("SCARD {0}"), ":8030\r\n");
    EXPECT_EQ(sent_whole(), 0U);
}

TEST_F(LargeCollections, WhoWasAwayForLongIsSentAndLogsTheDifference) {
    begin();
    const auto bytes_to_catch_up = [&](const std::vector<std::string>& lines) {
        while_away([&] { race(0, lines, 1); });
        const uint64_t before = count(&ClusterCounters::bytes_sent);
        calm_down();
        EXPECT_LT(store(2).log().appended_bytes(), 40'000U);
        return count(&ClusterCounters::bytes_sent) - before;
    };
    const uint64_t of_nothing = bytes_to_catch_up({});
    const std::vector<std::array<std::string, 4>> types = {
        {"'HSET', k, i, 'value'", "HSET {0} {1} other", "HDEL {0} 7{1}", "HMGET {0} 1 2 3 4 5 6 72 74 76"},
        {"'SADD', k, 'm' .. i", "SADD {0} new{1}", "SPOP {0}", "SORT_RO {0} ALPHA"},
        {"'ZADD', k, i, i", "ZINCRBY {0} 9 {1}", "ZREM {0} 7{1}", "ZRANGE {0} 0 -1 WITHSCORES"},
        {"'RPUSH', k, i", "LINSERT {0} BEFORE 4000 new{1}", "LPOP {0}", "LRANGE {0} 0 -1"},
        {"'XADD', k, i, 'field', i", "XADD {0} * a b", "XDEL {0} 7{1}", "XINFO STREAM {0} FULL COUNT 0"}};
    for (const auto& [filling, addition, removal, read] : types) {
        fill(filling);
        EXPECT_LT(bytes_to_catch_up({addition, removal}), of_nothing + 40'000) << filling;
        EXPECT_EQ(cell_digest(cell(2)), cell_digest(cell(0))) << filling;
        on_all(read);
    }
    EXPECT_EQ(sent_whole(), 0U);
}

TEST_F(LargeCollections, PagesAreCopiedOnceWhileTheCollectionIsWritten) {
    begin();
    while_away([&] { fill("'ZADD', k, i, i .. ('m'):rep(100)"); });
    await_pages(2, 100);
    ASSERT_EQ(cell(2), "");
    race(0, {"ZADD {0} {1} new{1}", "ZREMRANGEBYRANK {0} -2 -1"}, 100);
    calm_down();
    EXPECT_EQ(sent_whole(), 1U);
    EXPECT_THAT(on_all("ZRANGE {0} 0 -1"), StartsWith("*7700\r\n"));
    // The number of pages depends on the order in which a copy got the changes, but none may be left over.
    EXPECT_EQ(cell_digest(cell(2)), cell_digest(cell(0)));
    EXPECT_LT(pages(2), pages(0) * 21 / 20);
    call(0, "DEL {0}");
    cluster_.run_for(5 * kS);
    EXPECT_EQ(pages(2), 0U);
}

TEST_F(LargeCollections, NoWriteIsDecidedByACopyThatIsStillBeingFetched) {
    begin();
    cut_off(1);
    fill("'HSET', k, i, ('v'):rep(400)");
    call(1, "CONFIG SET transfer-rate 1mb");
    cluster_.crash(0);
    cluster_.crash(2);  // unsettled as well, it doesn't come first
    cluster_.net.heal();
    ASSERT_TRUE(cluster_.start(2));
    await_pages(1, 1);
    std::string reply;
    for (int tries = 0; tries < 100 && !reply.starts_with(':'); ++tries) {
        reply = call(1, "HSETNX {0} 5 mine");
        ASSERT_THAT(reply, testing::AnyOf(StartsWith("-NOREPLICAS"), ":0\r\n"));
    }
    EXPECT_EQ(reply, ":0\r\n");
}

TEST_F(LargeCollections, ACopyThatIsBrokenOffLeavesNoPage) {
    begin();
    const std::vector<std::function<void()>> faults = {
        [&] { cluster_.crash(2), (void)cluster_.start(2); },
        [&] { cut_off(2), cluster_.net.heal(); },
        [&] { call(0, "DEL {0}"); },
    };
    for (const auto& fault : faults) {
        call(0, "TORC.WITH W all DEL {0}");
        cluster_.run_for(3 * kS);
        while_away([&] { fill("'RPUSH', k, i .. ('m'):rep(300)"); });
        await_pages(2, 100);
        ASSERT_FALSE(is_paged_cell(cell(2)));
        fault();
        calm_down();
        cluster_.crash(2);  // a start frees no page that the key names
        ASSERT_TRUE(cluster_.start(2));
        calm_down();
        on_all("LRANGE {0} 0 -1");
        EXPECT_EQ(pages(2), pages(0));
    }
}

TEST_F(LargeCollections, ASmallCopyAndADeletionRaceWithAHeavyOne) {
    begin();
    cut_off(2);
    fill("'SADD', k, i");
    EXPECT_EQ(call(2, "TORC.WITH W one SADD {0} alone"), ":1\r\n");
    cluster_.net.heal();
    calm_down();
    EXPECT_EQ(on_all("SCARD {0}"), ":8001\r\n");
    cut_off(2);
    EXPECT_EQ(call(2, "TORC.WITH W one DEL {0}"), ":1\r\n");
    EXPECT_EQ(call(0, "SADD {0} late"), ":1\r\n");
    cluster_.net.heal();
    calm_down();
    EXPECT_EQ(on_all("SMEMBERS {0}"), "*1\r\n$4\r\nlate\r\n");
    EXPECT_EQ(pages(0) + pages(1) + pages(2), 0U);
}

TEST_F(LargeCollections, AStandInIsSentTheWholeOnceAndKeepsNothing) {
    begin(4);
    fill("'SADD', k, i");
    cut_off(2);
    race(0, {"TORC.WITH W all SADD {0} new{1}"}, 20);
    EXPECT_EQ(sent_whole(), 1U);
    EXPECT_GT(pages(3), 0U);
    cluster_.net.heal();
    calm_down();
    EXPECT_EQ(on_all("SCARD {0}"), ":8060\r\n");
    EXPECT_EQ(pages(3), 0U);
}

TEST_F(LargeCollections, NoStandInIsSentTheWholeForAShortPause) {
    begin(5);
    fill("'RPUSH', k, ('v'):rep(200)");
    const uint64_t before = count(&ClusterCounters::bytes_sent);
    for (const std::vector<unsigned>& paused : {std::vector{0U}, {1}, {2}, {1, 2}, {1, 2, 3, 4}}) {
        std::vector<Reply> replies;
        for (unsigned lane = 1; lane <= kThreads; ++lane)
            replies.push_back(send(0, lane, fmt::format("RPUSH {} x", key_)));
        cluster_.run_for(50);
        for (const unsigned machine : paused) cluster_.freeze(machine);
        cluster_.run_for(300 * kMs);
        for (const unsigned machine : paused) cluster_.thaw(machine);
        for (const Reply& reply : replies) EXPECT_THAT(await(reply), StartsWith(":"));
        cluster_.run_for(kS);
    }
    EXPECT_LT(count(&ClusterCounters::bytes_sent) - before, 200U * kElements);
    EXPECT_EQ(sent_whole(), 0U);
    EXPECT_EQ(on_all("LLEN {0}"), ":8015\r\n");
}

TEST_F(LargeCollections, DeltasStillFitAfterAPauseThatLookedLikeASplit) {
    begin(5);
    fill("'RPUSH', k, i");
    for (const unsigned machine : {3U, 4U}) cluster_.freeze(machine);
    cluster_.run_for(500 * kMs);
    for (const unsigned machine : {3U, 4U}) cluster_.thaw(machine);
    cluster_.run_for(2 * kS);
    ASSERT_NE(core(0).split_began.load(), 0U);
    constexpr uint64_t kBytes = 30'000;
    for (const char* push : {"RPUSH", "LPUSH"}) {
        const uint64_t before = core(0).counters.bytes_sent;
        EXPECT_THAT(call(0, fmt::format("TORC.WITH W all {} {{0}} {}", push, std::string(kBytes, 'v'))),
                    StartsWith(":"));
        EXPECT_LT(core(0).counters.bytes_sent - before, 3 * kBytes) << push;
    }
}

TEST_F(LargeCollections, AStandInIsSentTheWholeOnceAWriteNeedsIt) {
    begin(5);
    fill("'SADD', k, i");
    cluster_.freeze(1);
    cluster_.freeze(2);
    EXPECT_EQ(call(0, "SADD {0} new"), ":1\r\n");
    EXPECT_GT(sent_whole(), 0U);
}

TEST_F(LargeCollections, ChangesOnBothSidesOfACutAllCount) {
    begin();
    fill("'HSET', k, 'f' .. i, i");
    cut_off(0);
    for (const char* line : {"HSET {0} left 1", "HDEL {0} f1", "HINCRBY {0} f100 10"})
        EXPECT_THAT(call(0, std::string("TORC.WITH W one ") + line), StartsWith(":"));
    for (const char* line : {"HSET {0} right 2", "HDEL {0} f2", "HINCRBY {0} f100 1"})
        EXPECT_THAT(call(1, line), StartsWith(":"));
    cluster_.net.heal();
    calm_down();
    race(0, {"HINCRBY {0} f100 100"}, 1);
    EXPECT_EQ(on_all("HMGET {0} left right f1 f2 f100"),
              "*5\r\n$1\r\n1\r\n$1\r\n2\r\n$-1\r\n$-1\r\n$3\r\n411\r\n");
}

TEST_F(LargeCollections, History08ACrashAtAnyWriteOfTheDiskLeavesNoHalfAndNoPage) {
    begin();
    for (uint64_t n = 0, stopped = 1; stopped != 0; ++n) {
        fill("'RPUSH', k, i");
        SimDisk& disk = *cluster_.machine(2).disk;
        disk.stop_at(disk.operations() + n);
        call(0, "LTRIM {0} 4000 -1");
        call(0, "SORT {0} DESC STORE {0}");
        cluster_.run_for(200 * kMs);
        stopped = disk.stopped() ? 1 : 0;
        cluster_.power_loss(2);
        ASSERT_TRUE(cluster_.start(2));
        calm_down();
        ASSERT_THAT(on_all("LRANGE {0} 0 -1"), StartsWith("*4000\r\n$4\r\n8000\r\n")) << n;
        ASSERT_EQ(pages(2), pages(1)) << n;
    }
    call(0, "LTRIM {0} 0 1");
    cluster_.run_for(3 * kS);
    EXPECT_EQ(pages(0) + pages(1) + pages(2), 0U);
    EXPECT_LT(cell(0).size(), 150U);
}

TEST_F(LargeCollections, PagesOnDiskAreReadAndDamagedOnesComeFromTheOthers) {
    begin();
    fill("'HSET', k, 'f' .. i, 'value' .. i .. '.'");
    for (const unsigned machine : {0U, 1U, 2U}) call(machine, "CONFIG SET maxmemory 1");
    cluster_.run_for(5 * kS);
    for (const unsigned machine : {0U, 1U, 2U}) call(machine, "CONFIG SET maxmemory 0");
    rot(0, "value77.");
    rot(1, "value78.");
    EXPECT_EQ(call(0, "TORC.WITH W all HSET {0} f1 cold"), ":0\r\n");
    EXPECT_EQ(call(0, "HSET {0} f78 new"), ":0\r\n");
    calm_down();
    EXPECT_EQ(call(0, "HGET {0} f77"), "$8\r\nvalue77.\r\n");
    calm_down();
    EXPECT_GE(sent_whole(), 2U);
    EXPECT_THAT(on_all("HVALS {0}"), StartsWith("*8000\r\n"));
    EXPECT_EQ(on_all("HGET {0} f78"), "$3\r\nnew\r\n");
}

TEST_F(LargeCollections, AReplicaCatchesUpOverAHeadWhoseKeyIsUnreadable) {
    begin();
    fill("'HSET', k, 'f' .. i, 'value' .. i .. '.'");
    call(2, "CONFIG SET maxmemory 1");
    cluster_.run_for(5 * kS);
    call(2, "CONFIG SET maxmemory 0");
    ASSERT_EQ(cell(2), "");
    rot(2, key_);
    cut_off(2);
    ASSERT_EQ(call(0, "HSET {0} f1 new"), ":0\r\n");
    cluster_.net.heal();
    calm_down();
    EXPECT_TRUE(is_paged_cell(cell(2)));
    EXPECT_THAT(on_all("HVALS {0}"), StartsWith("*8000\r\n"));
}

TEST_F(LargeCollections, CopiesHavePagesOfTheirOwn) {
    begin();
    fill(
        "'ZADD', k, i, i == 1 and 'm1' or i .. ('m'):rep(150)");  // above a megabyte: paged by another thread
    const uint64_t of_one = pages(0);
    EXPECT_EQ(call(0, "COPY {0} {{{0}}}copy"), ":1\r\n");
    EXPECT_EQ(call(0, "ZREM {0} m1"), ":1\r\n");
    EXPECT_EQ(call(0, "RENAME {0} {{{0}}}other"), "+OK\r\n");
    cluster_.run_for(3 * kS);
    for (const unsigned machine : {0U, 1U, 2U}) EXPECT_GT(pages(machine), of_one * 3 / 2);
    EXPECT_EQ(on_all("ZDIFF 3 {{{0}}}copy {{{0}}}other {0}"), "*1\r\n$2\r\nm1\r\n");
}

}  // namespace
}  // namespace torc
