// Data larger than memory, through a whole node.
#include "keyspace/cold_fetch.h"

#include <set>
#include <sstream>
#include <string>

#include "node/local/core/worker_core.h"
#include "tests/node/node_fixture.h"

namespace torc {
namespace {

class ColdKeys : public NodeFixture {
  public:
    /// Writes keys k0 .. k(count-1) with values of 1000 bytes, far more than maxmemory.
    void fill(Connection& c, int count) {
        for (int i = 0; i < count; ++i)
            ASSERT_EQ(c("SET k" + std::to_string(i) + " " + value(i)), "+OK\r\n") << i;
    }
    static std::string value(int i) { return std::string(1000, static_cast<char>('a' + i % 26)); }
    uint64_t cold() { return node->core().store->stats().keys - node->core().store->stats().resident_keys; }

    // 1024 shards' fixed memory is counted too, so the limit is relative to the empty store. Of a key on disk
    // 64 bytes stay, where it's alone in its slot.
    void start_small(uint64_t bytes = 64 * 1024) {
        start();
        const uint64_t limit = node->core().store->used_bytes() + bytes;
        ASSERT_TRUE(config->set({{"maxmemory", std::to_string(limit)}}));
    }
    void unload_all(Connection& c) {
        ASSERT_TRUE(config->set({{"maxmemory", "1"}}));
        for (int i = 0; i < 100; ++i) c("PING");
        ASSERT_TRUE(config->set({{"maxmemory", "0"}}));
    }
};

TEST_F(ColdKeys, EveryKeyIsReadBackWhetherInMemoryOrNot) {
    start_small();
    Connection& c = connect();
    fill(c, 500);
    EXPECT_GT(cold(), 300u);
    for (int i = 0; i < 500; ++i)
        ASSERT_EQ(c("GET k" + std::to_string(i)), "$1000\r\n" + value(i) + "\r\n") << i;
}

TEST_F(ColdKeys, EveryCommandThatNeedsAColdValueGetsIt) {
    start_small();
    Connection& c = connect();
    ASSERT_EQ(c("SET n 41"), "+OK\r\n");
    ASSERT_EQ(c("SET doomed x EX 100"), "+OK\r\n");
    fill(c, 500);
    EXPECT_EQ(c("INCR n"), ":42\r\n");
    EXPECT_EQ(c("EXISTS k1 k2 k3 nosuch"), ":3\r\n");
    EXPECT_EQ(c("STRLEN k7"), ":1000\r\n");
    EXPECT_EQ(c("RENAME k8 renamed"), "+OK\r\n");
    EXPECT_EQ(c("DEL k9 k10"), ":2\r\n");
    EXPECT_EQ(c("EXISTS k8 k9 k10 renamed"), ":1\r\n");
    EXPECT_EQ(c("TTL doomed"), ":100\r\n");
    EXPECT_EQ(c("MOVE k11 1"), ":1\r\n");
    EXPECT_EQ(c("MULTI\nGET k12\nSELECT 1\nEXISTS k11\nSELECT 0\nEXEC"),
              "+OK\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n*4\r\n$1000\r\n" + value(12) +
                  "\r\n+OK\r\n:1\r\n+OK\r\n");
}

TEST_F(ColdKeys, ACommandOnManyColdPagesDoesNotRunAnewForEach) {
    start();
    Connection& c = connect();
    std::string names;
    for (int i = 0; i < 2000; ++i) {
        c("HSET h f" + std::to_string(i) + " " + value(i).substr(0, 300));
        names += " f" + std::to_string(i);
    }
    const std::string values = c("HMGET h" + names);
    unload_all(c);
    const uint64_t cold_bytes = node->core().store->used_bytes();
    const size_t before = hosts[0]->blocking_tasks;
    EXPECT_EQ(c("HMGET h" + names), values);
    EXPECT_GT(node->core().store->used_bytes(), cold_bytes + 500'000);
    EXPECT_LT(hosts[0]->blocking_tasks - before, 150u);
    unload_all(c);
    EXPECT_LT(node->core().store->used_bytes(), cold_bytes + 20'000) << "pages stay pinned";
}

TEST_F(ColdKeys, ALargeWriteThatMissesAPageNowAndThenRunsFewTimes) {
    start();
    Connection& c = connect();
    constexpr int kMembers = 20'000;
    const auto zadd = [](int offset) {
        std::string command = "*" + std::to_string(2 + 2 * kMembers) + "\r\n$4\r\nZADD\r\n$1\r\nz\r\n";
        for (int i = 0; i < kMembers; ++i)
            for (const std::string& word : {std::to_string(2 * i + offset), "m" + std::to_string(i)})
                command += "$" + std::to_string(word.size()) + "\r\n" + word + "\r\n";
        return command;
    };
    ASSERT_EQ(c(zadd(0)), ":20000\r\n");
    unload_all(c);
    c("ZSCAN z 0 COUNT 100000");  // a part of the pages stays cold
    const size_t before = hosts[0]->blocking_tasks;
    EXPECT_EQ(c(zadd(1)), ":0\r\n");
    EXPECT_GT(hosts[0]->blocking_tasks, before);
    EXPECT_LT(hosts[0]->blocking_tasks - before, 33u);
    EXPECT_EQ(c("ZSCORE z m19999"), "$5\r\n39999\r\n");
}

TEST_F(ColdKeys, WhatWasReadForACommandThatIsThenRefusedIsLetGo) {
    start();
    Connection& c = connect();
    std::string names;
    for (int i = 0; i < 200; ++i) {
        c("HSET h f" + std::to_string(i) + " " + value(i));
        names += " f" + std::to_string(i);
    }
    unload_all(c);
    const uint64_t resident = node->core().store->stats().resident_keys;
    c.send_only("HMGET h" + names + "\r\n");
    run_blocking(0);
    turn(0);  // the key's record is pinned, and a page is being read
    Connection& admin = connect();
    admin.send_only("ACL SETUSER default -hmget\r\n");
    settle();
    EXPECT_TRUE(c.take().starts_with("-NOPERM"));
    const uint64_t used = node->core().store->used_bytes();
    EXPECT_EQ(c("PING"), "+PONG\r\n");
    EXPECT_EQ(node->core().store->used_bytes(), used) << "a shard was changed without its lock";
    pass_ms(2000);
    unload_all(admin);
    EXPECT_EQ(node->core().store->stats().resident_keys, resident) << "it stays pinned";
}

TEST_F(ColdKeys, WhoseKeyALongScriptTakesDuringTheReadIsToldSo) {
    start({"--busy-reply-threshold", "0"}, 2);
    Connection& busy = connect(0);
    for (const size_t thread : {0U, 1U}) {
        Connection& reader = connect(thread);
        reader("SET k " + value(0));
        unload_all(reader);
        reader.send_only("GET k\r\n");
        int looks = 0;
        hosts[0]->meanwhile = [&] {
            run_blocking(thread);
            if (thread == 1) workers[1]->on_timer();
            turn(thread);
            return ++looks < 3;
        };
        busy.send_only("EVAL 'while true do end' 1 k\r\n");
        run_blocking(0);
        turn(0);
        EXPECT_TRUE(reader.take().starts_with("-BUSY ")) << thread;
        settle();
        EXPECT_EQ(reader("STRLEN k"), ":1000\r\n") << thread;
    }
}

TEST_F(ColdKeys, WalkingNamesKeysThatAreOnlyOnDisk) {
    start_small();
    Connection& c = connect();
    fill(c, 300);
    EXPECT_GT(cold(), 100u);
    const std::string all = c("KEYS *");
    EXPECT_EQ(all.substr(0, all.find('\r')), "*300");
    EXPECT_EQ(workers[0]->core().run.pages.cold.fetch, nullptr) << "it would outlive the connection";
    EXPECT_EQ(c("DBSIZE"), ":300\r\n");
    for (int i = 0; i < 50; ++i) EXPECT_EQ(c("RANDOMKEY")[0], '$');
    const std::string inside = c("MULTI\nKEYS *\nEXEC");
    EXPECT_NE(inside.find("*300\r\n"), std::string::npos);
}

TEST_F(ColdKeys, KeysShowsOneMomentHoweverLongItsReadsTake) {
    start_small();
    Connection& c = connect();
    fill(c, 300);
    c.send_only("KEYS k*\r\n");
    EXPECT_EQ(c.take(), "");
    auto slow_read = std::move(hosts[0]->blocking.front());
    hosts[0]->blocking.clear();
    Connection& other = connect();
    other("SET k300 late");
    for (int i = 0; i < 100; ++i) other("DEL k" + std::to_string(i));  // others are served meanwhile
    hosts[0]->run_blocking(std::move(slow_read));
    settle();
    const std::string all = c.take();
    EXPECT_EQ(all.substr(0, all.find('\r')), "*300");
    EXPECT_EQ(all.find("k300"), std::string::npos);
}

TEST_F(ColdKeys, AScanInSmallStepsSeldomWaitsForTheDisk) {
    start_small(256 * 1024);
    Connection& c = connect();
    fill(c, 2000);
    std::set<std::string> seen;
    std::string cursor = "0";
    int steps = 0, waits = 0;
    do {
        c.send_only("SCAN " + cursor + " COUNT 10\r\n");
        waits += hosts[0]->blocking.empty() ? 0 : 1;
        settle();
        std::istringstream reply(c.take());
        std::string line;
        for (int i = 0; std::getline(reply, line); ++i) {
            if (i == 2) cursor = line.substr(0, line.find('\r'));
            if (i > 2 && line[0] == 'k') seen.insert(line);
        }
        ++steps;
    } while (cursor != "0");
    EXPECT_EQ(seen.size(), 2000u);
    EXPECT_GT(steps, 100);
    EXPECT_LT(waits, steps / 4);
}

TEST_F(ColdKeys, ExpiredOnesGoWhateverTheirNumber) {
    start_small(512 * 1024);
    Connection& c = connect();
    for (int i = 0; i < 3000; ++i) c("SET k" + std::to_string(i) + " " + value(i) + " PX 2000");
    c("SET stays v");
    EXPECT_GT(cold(), 2000u);
    Connection& watcher = connect();
    EXPECT_EQ(watcher("WATCH k0"), "+OK\r\n");
    for (int i = 0; i < 40; ++i) pass_ms(100);
    EXPECT_EQ(c("DBSIZE"), ":1\r\n");
    EXPECT_NE(c("INFO stats").find("expired_keys:3000"), std::string::npos);
    EXPECT_EQ(watcher("MULTI\nPING\nEXEC"), "+OK\r\n+QUEUED\r\n*-1\r\n");
    EXPECT_EQ(c("RANDOMKEY"), "$5\r\nstays\r\n");
}

TEST_F(ColdKeys, AKeyChangedWhileItIsFetchedIsSeenAsItIsNow) {
    start_small();
    Connection& c = connect();
    fill(c, 500);
    int cold_key = 0;
    Store& store = *node->core().store;
    const auto is_cold = [&](int i) {
        const std::string name = "k" + std::to_string(i);
        return store.lookup(0, make_key_ref(name, store.hash_seed())).state == Lookup::State::cold;
    };
    while (!is_cold(cold_key)) ++cold_key;
    const std::string name = "k" + std::to_string(cold_key);
    c.send_only("GET " + name + "\r\n");
    EXPECT_EQ(c.take(), "");  // the read is under way, and takes its time
    auto slow_read = std::move(hosts[0]->blocking.front());
    hosts[0]->blocking.clear();
    Connection& other = connect();
    EXPECT_EQ(other("SET " + name + " new"), "+OK\r\n");
    hosts[0]->run_blocking(std::move(slow_read));
    settle();
    EXPECT_EQ(c.take(), "$3\r\nnew\r\n");
}

// Invariant 7: keys that are fetched, evicted again before the command runs, fetched again, and so on for
// ever.
TEST_F(ColdKeys, ACommandWhoseKeysExceedTheMemoryComesToAnEnd) {
    start_small();
    Connection& c = connect();
    fill(c, 500);
    std::string command = "MGET";
    for (int i = 0; i < 500; ++i) command += " k" + std::to_string(i);
    const std::string reply = c(command);
    EXPECT_EQ(reply.substr(0, 6), "*500\r\n");
    EXPECT_EQ(reply.find("$-1"), std::string::npos);
    pass_ms(1000);
    EXPECT_GT(cold(), 300u);  // and the memory is given back
}

// Invariant 18
TEST_F(ColdKeys, AnEvictionPolicyReallyDeletes) {
    start({"--maxmemory-policy", "allkeys-lru"});
    const uint64_t limit = node->core().store->used_bytes() + 64 * 1024;
    ASSERT_TRUE(config->set({{"maxmemory", std::to_string(limit)}}));
    Connection& c = connect();
    fill(c, 500);
    EXPECT_LT(node->core().store->db_size(0), 200u);
    EXPECT_EQ(cold(), 0u);
    // And stays deleted.
    const std::string size = c("DBSIZE");
    stop();
    start();
    EXPECT_EQ(connect()("DBSIZE"), size);
}

TEST_F(ColdKeys, WithoutALogNoEvictionAnswersOutOfMemory) {
    start({"--appendonly", "no", "--save", ""});
    const uint64_t limit = node->core().store->used_bytes() + 64 * 1024;
    ASSERT_TRUE(config->set({{"maxmemory", std::to_string(limit)}}));
    Connection& c = connect();
    std::string reply;
    for (int i = 0; i < 500 && reply.substr(0, 1) != "-"; ++i)
        reply = c("SET k" + std::to_string(i) + " " + value(i));
    EXPECT_EQ(reply, "-OOM command not allowed when used memory > 'maxmemory'.\r\n");
    EXPECT_EQ(c("GET k0"), "$1000\r\n" + value(0) + "\r\n");
    EXPECT_EQ(c("DEL k0"), ":1\r\n");
}

}  // namespace
}  // namespace torc
