// Transactions on many shards, on keys that all of them read, and on large values.
#include "tests/sim/cross_shard_fixture.h"

namespace torc {
namespace {

class LargeTransactions : public CrossShardFixture {
  protected:
    static constexpr int kKeys = 60;

    /// With the simulator's small files, large values would wait for compaction.
    LargeTransactions() : CrossShardFixture({"--segment-size", "64mb", "--log-buffer-size", "16mb"}) {}

    /// All of them increment the same keys.
    std::vector<Connection> begin_batches(std::initializer_list<unsigned> machines) {
        std::vector<std::string> commands;
        commands.reserve(kKeys);
        for (int i = 0; i < kKeys; ++i) commands.push_back(fmt::format("INCR key:{}", i));
        std::vector<Connection> clients;
        for (const unsigned machine : machines) clients.push_back(queue(machine, commands));
        for (const Connection& client : clients) write(client, {"EXEC"});
        return clients;
    }
    /// Each key has the same count in the reply of a batch that has run alone.
    void expect_isolated(const Connection& client) {
        const std::string reply = read(client, 20 * kS);
        const std::string head = fmt::format("*{}\r\n", kKeys);
        ASSERT_THAT(reply, testing::StartsWith(head));
        std::string expected = head;
        for (int i = 0; i < kKeys; ++i)
            expected += reply.substr(head.size(), (reply.size() - head.size()) / kKeys);
        EXPECT_EQ(reply, expected);
    }
    uint64_t retries() {
        uint64_t sum = 0;
        for (const unsigned machine : running_machines(cluster_))
            sum += core(machine).transactions->counters.retries;
        return sum;
    }

    /// About 2.3 MB. Its nine parts are staged by step 11, and applied from step 13 on.
    void fill_list(const std::string& key) {
        ask(0, "DEL " + key);
        ask(0, "EVAL \"for i = 1, 230 do redis.call('RPUSH', KEYS[1], i .. ('v'):rep(10000)) end\" 1 " + key);
    }
    std::string digest_of_list(const std::string& key) {
        return ask(
            4,
            "EVAL_RO \"return redis.sha1hex(table.concat(redis.call('LRANGE', KEYS[1], 0, -1)))\" 1 " + key);
    }
};

TEST_P(LargeTransactions, ThoseThatOverlapGiveWayAtMostOnceEach) {
    const std::vector<Connection> clients = begin_batches({0, 1, 2, 3, 4, 0, 1, 2, 3, 4, 0, 1, 2, 3, 4});
    for (const Connection& client : clients) expect_isolated(client);
    EXPECT_EQ(ask(4, "GET key:7"), bulk("15"));
    EXPECT_LE(retries(), clients.size());
}

TEST_P(LargeTransactions, AllFinishIfTheHolderOfTheGateOrItsCoordinatorDies) {
    const NodeId keeper = core(0).topology()->ring->owners(0).front();
    for (const bool holder_dies : {true, false}) {
        unsigned victim = 0;
        while ((cluster_.machine(victim).id == keeper) == holder_dies) ++victim;
        const unsigned one = (victim + 1) % 5, other = (victim + 2) % 5;
        ask(one, "FLUSHALL");
        const std::vector<Connection> clients = holder_dies
                                                    ? begin_batches({one, other, victim, victim, victim})
                                                    : begin_batches({one, other, one, other});
        const uint64_t before = core(0).transactions->shards.changes(0);
        for (int i = 0; i < 100'000 && core(0).transactions->shards.changes(0) == before &&
                        core(one).transactions->counters.retries == 0;
             ++i)
            cluster_.run_for(10);
        cluster_.run_for(2 * kMs);
        cluster_.crash(victim);
        const Connection small = queue(other, {"INCR key:1", "INCR key:2", "DECR key:1", "DECR key:2"});
        EXPECT_THAT(ask(small, {"EXEC"}),
                    testing::AnyOf(testing::StartsWith("*4"), testing::StartsWith("-INDOUBT")));
        for (size_t i = 0; i < (holder_dies ? 2 : 4); ++i)
            EXPECT_THAT(read(clients[i], 20 * kS),
                        testing::AnyOf(testing::StartsWith("*60"), testing::StartsWith("-INDOUBT")));
        ASSERT_TRUE(cluster_.start(victim));
        settle();
        for (const Connection& client : begin_batches({victim, one})) expect_isolated(client);
    }
}

TEST_P(LargeTransactions, AScriptNeedsNoMemoryOnTheCoordinatorOfTheGate) {
    unsigned keeper = 0;
    while (cluster_.machine(keeper).id != core(0).topology()->ring->owners(0).front()) ++keeper;
    const unsigned one = (keeper + 1) % 5, other = (keeper + 2) % 5;
    const std::string script =
        fmt::format("EVAL \"for _, key in ipairs(KEYS) do redis.call('INCR', key) end return 1\" 40 {} {}",
                    fmt::join(keys_of({one, other}, 20), " "), fmt::join(keys_of({other, one}, 20), " "));
    ask(keeper, "CONFIG SET maxmemory-policy noeviction maxmemory 1");
    cluster_.run_for(150 * kMs);
    const std::vector<Connection> clients = {connect(one), connect(other), connect(one), connect(other)};
    for (const Connection& client : clients) write(client, {script});
    for (const Connection& client : clients) EXPECT_EQ(read(client, 20 * kS), ":1\r\n");
    EXPECT_GT(retries(), 0U);
}

TEST_P(LargeTransactions, AKeyThatIsOnlyReadGetsNoLockUntilItIsWritten) {
    const std::string script = fmt::format(
        "EVAL \"if ARGV[1] then redis.call('INCR', KEYS[2]) end "
        "return redis.call('INCRBY', KEYS[1], redis.call('GET', KEYS[2]))\" 2 {} {}",
        x_, y_);
    const Connection client = connect(0);
    ask(client, {"SET " + y_ + " 10"});
    EXPECT_EQ(ask(client, {script}), ":10\r\n");
    const uint64_t changes = table_changes(2, y_);
    EXPECT_EQ(ask(client, {script}), ":20\r\n");
    EXPECT_EQ(ask(queue(0, {"GET " + y_, "INCR " + x_}), {"EXEC"}), "*2\r\n" + bulk("10") + ":21\r\n");
    EXPECT_EQ(table_changes(2, y_), changes);
    EXPECT_EQ(ask(client, {script + " writes"}), ":32\r\n");
    EXPECT_EQ(ask(4, "GET " + y_), bulk("11"));
}

TEST_P(LargeTransactions, AFunctionThatRunsAgainForALockOrForPagesChangesItsVariablesOnce) {
    const Connection client = connect(0);
    ask(client,
        {R"(FUNCTION LOAD "#!lua name=lib\nlocal n = 0 redis.register_function('f', function(k, a) )"
         "n = n + 1 redis.call('INCR', k[1]) if a[1] then redis.call(unpack(a)) end return n end)\""});
    const std::string call = fmt::format("FCALL f 2 {} {}", x_, y_);
    EXPECT_EQ(ask(client, {call}), ":1\r\n");
    ask(client, {"EVAL \"for i = 1, 2000 do redis.call('HSET', KEYS[1], i, i) end\" 1 key"});
    EXPECT_EQ(ask(client, {call + " SET " + y_ + " 1"}), ":2\r\n");
    EXPECT_EQ(ask(client, {call + " RENAME key " + y_}), ":3\r\n");
    EXPECT_EQ(ask(4, "HLEN " + y_), ":2000\r\n");
}

TEST_P(LargeTransactions, TheRepliesOfCommandsOnLargeCollectionsShareMaxReplySize) {
    for (const std::string& key : {x_, y_})
        ask(0, "EVAL \"for i = 1, 60 do redis.call('HSET', KEYS[1], i, ('v'):rep(50000)) end\" 1 " + key);
    for (unsigned machine = 0; machine < 5; ++machine) ask(machine, "CONFIG SET max-reply-size 1mb");
    const auto read_of = [](const std::string& key, int times) {
        std::string command = "HMGET " + key;
        for (int i = 0; i < times; ++i) command += " 1";
        return command;
    };
    const Connection client = queue(
        0, {"HSET " + x_ + " a 1", read_of(x_, 30), read_of(x_, 12), read_of(y_, 12), "HSET " + y_ + " a 1"});
    const std::string too_large = "-ERR reply is larger than max-reply-size\r\n";
    std::string expected = "*5\r\n:1\r\n" + too_large + "*12\r\n";
    for (int i = 0; i < 12; ++i) expected += bulk(std::string(50000, 'v'));
    EXPECT_TRUE(ask(client, {"EXEC"}) == expected + too_large + ":1\r\n");
    EXPECT_EQ(ask(4, "HGET " + y_ + " a"), bulk("1"));
}

TEST_P(LargeTransactions, AHashMovesIfTheLastStepOfItsScanFindsNoField) {
    ask(0, "EVAL \"for i = 1, 24 do redis.call('HSET', KEYS[1], i, ('v'):rep(100000)) end\" 1 " + x_);
    EXPECT_EQ(ask(0, fmt::format("RENAME {} {}", x_, y_)), "+OK\r\n");
    EXPECT_EQ(ask(4, "HLEN " + y_), ":24\r\n");
}

TEST_P(LargeTransactions, UnlockedKeysAreReadAtOneMoment) {
    const Connection mover = connect(0);
    for (int64_t delay_us = -2000; delay_us < 4000; delay_us += 250) {
        ask(mover, {"DEL " + y_, "RPUSH " + x_ + " job"});
        const Connection reader = queue(4, {"LLEN " + x_, "LLEN " + y_, "SET key 1"});
        const std::string move = fmt::format("LMOVE {} {} LEFT LEFT", x_, y_);
        delay_us < 0 ? write(reader, {"EXEC"}) : write(mover, {move});
        cluster_.run_for(std::abs(delay_us));
        delay_us < 0 ? write(mover, {move}) : write(reader, {"EXEC"});
        EXPECT_THAT(read(reader), testing::AnyOf("*3\r\n:1\r\n:0\r\n+OK\r\n", "*3\r\n:0\r\n:1\r\n+OK\r\n"))
            << delay_us;
        ASSERT_EQ(read(mover), bulk("job"));
    }
}

TEST_P(LargeTransactions, ManyCommandsOnALargeCollectionTakeFewRoundTrips) {
    ask(0, "EVAL \"for i = 1, 20000 do redis.call('ZADD', KEYS[1], i, 'm' .. i) end\" 1 " + y_);
    std::vector<std::string> commands = {"ZINCRBY " + y_ + " x m1", "SET " + x_ + " 1"};
    std::string expected = "*202\r\n-ERR value is not a valid float\r\n+OK\r\n";
    for (int i = 100; i <= 20000; i += 100) {
        commands.push_back(fmt::format("ZINCRBY {} 5000 m{}", y_, i));
        expected += fmt::format(",{}\r\n", i + 5000);
    }
    commands.insert(commands.begin(), {"HELLO 3", "MULTI"});
    const Connection client = connect(0);
    ask(client, commands);
    const uint64_t before = core(2).counters.forwards_served;
    EXPECT_EQ(ask(client, {"EXEC"}), expected);
    EXPECT_LE(core(2).counters.forwards_served - before, is_linearizable() ? 25 : 2);
    EXPECT_EQ(ask(4, "ZSCORE " + y_ + " m20000"), bulk("25000"));
}

TEST_P(LargeTransactions, ALargeValueMovesWholeOrNotAtAllWhereverANodeDies) {
    fill_list(x_);
    const std::string whole = digest_of_list(x_), none = digest_of_list(y_);
    for (const auto& [steps, victim] : {std::pair(4U, 0U), {12, 0}, {16, 0}, {4, 2}, {16, 2}, {16, 1}}) {
        SCOPED_TRACE(fmt::format("machine {} after {} steps", victim, steps));
        const Connection client = connect(0);
        write(client, {fmt::format("RENAME {} {}", x_, y_)});
        run_steps(steps);
        cluster_.crash(victim);
        const auto expect_whole = [&] {
            EXPECT_THAT(digest_of_list(y_) + digest_of_list(x_), testing::AnyOf(none + whole, whole + none));
        };
        if (victim != 0) {
            EXPECT_THAT(read(client), testing::AnyOf("+OK\r\n", testing::StartsWith("-INDOUBT")));
        }
        expect_whole();
        ASSERT_TRUE(cluster_.start(victim));
        settle();
        expect_whole();
        ask(0, fmt::format("RENAME {} {}", y_, x_));
        ASSERT_EQ(digest_of_list(x_), whole);
    }
}

TEST_P(LargeTransactions, ThePartsOfADeadExecutorGoBeforeItReturns) {
    fill_list(y_);
    write(connect(0), {fmt::format("RENAME {} {}", y_, x_)});
    run_steps(8);
    cluster_.crash(0);
    const auto hidden_cells = [&] { return core(1).transactions->shards.tables(shard_of(key_slot(x_))); };
    ASSERT_GT(hidden_cells(), 2);
    EXPECT_TRUE(run_until(15 * kS, [&] { return hidden_cells() <= 1; }));
    EXPECT_EQ(ask(4, "LLEN " + y_), ":230\r\n");
}

TEST_P(LargeTransactions, NoPartStaysIfTheNextCoordinatorHasMissedSome) {
    fill_list(x_);
    const Connection client = connect(0);
    write(client, {fmt::format("RENAME {} {}", x_, y_)});
    run_steps(2);
    cluster_.net.cut(2, 4, true);
    run_steps(4);
    cluster_.run_for(kMs);
    cluster_.crash(2);
    cluster_.net.cut(2, 4, false);
    EXPECT_EQ(read(client, 20 * kS), "+OK\r\n");
    ASSERT_TRUE(cluster_.start(2));
    settle();
    EXPECT_EQ(ask(4, "LLEN " + y_), ":230\r\n");
}

using LargeRecovery = LargeTransactions;

TEST_P(LargeRecovery, KeepsBothKeysLockedForAsLongAsItAppliesParts) {
    ask(0, "EVAL \"for i = 1, 6000 do redis.call('HSET', KEYS[1], i, ('v'):rep(400)) end\" 1 " + x_);
    write(connect(0), {fmt::format("RENAME {} {}", x_, y_)});
    int64_t most_parts = 0;
    for (int i = 0; i < 100'000 && core(2).lock_tables + 2 > most_parts; ++i) {  // until two are applied
        most_parts = std::max<int64_t>(most_parts, core(2).lock_tables);
        cluster_.run_for(20);
    }
    cluster_.crash(0);
    cluster_.crash(2);
    cluster_.run_for(100 * kMs);
    ASSERT_TRUE(cluster_.start(0));  // it may be a replica
    for (const unsigned other : {0U, 1U, 3U}) cluster_.net.set_clog(4, other, 400 * kMs);
    const Connection reader = connect(1);
    write(reader, {"EXISTS " + x_});
    const int64_t began_us = cluster_.events.now_us();
    EXPECT_EQ(read(reader, 10 * kS), ":0\r\n");
    EXPECT_GT(cluster_.events.now_us() - began_us, 4 * kS);  // longer than a lapse takes
    EXPECT_EQ(ask(4, "HLEN " + y_), ":6000\r\n");
}

using LargeLeaderlessValues = LargeTransactions;

TEST_P(LargeLeaderlessValues, AreAppliedAtThePaceOfTheSlowestReplica) {
    fill_list(x_);
    for (const int64_t delay_us : {int64_t{0}, 150 * kMs}) {
        cluster_.net.set_clog(2, 4, delay_us);
        const Connection client = connect(0);
        write(client, {fmt::format("COPY {} {} REPLACE", x_, y_)});
        cluster_.run_for(400 * kMs);
        EXPECT_EQ(client.received->empty(), delay_us != 0);
        EXPECT_EQ(read(client), ":1\r\n");
    }
}

class LargeValuesOfTwoDatacenters : public LeaderClientsFixture {
  protected:
    LargeValuesOfTwoDatacenters()
        : LeaderClientsFixture({.datacenters = 2,
                                .directives = {"--replication-factor", "1", "--segment-size", "64mb",
                                               "--log-buffer-size", "16mb"}},
                               4) {}
};

TEST_F(LargeValuesOfTwoDatacenters, ArriveWholeInTheOtherOne) {
    ask(0, "SETRANGE a 2999999 x");
    const Connection reader = connect(1);
    write(connect(0), {"RENAME a b"});
    for (int i = 0; i < 1000; ++i) {
        write(reader, {"STRLEN b"});
        cluster_.run_for(kMs / 2);
    }
    EXPECT_THAT(read(reader), testing::MatchesRegex("(:0\r\n)+(:3000000\r\n)+"));
}

INSTANTIATE_TEST_SUITE_P(Leaderless, LargeLeaderlessValues, testing::Values(false));
INSTANTIATE_TEST_SUITE_P(Leaderless, LargeRecovery, testing::Values(false));
INSTANTIATE_TEST_SUITE_P(Leaderless, LargeTransactions, testing::Values(false));
INSTANTIATE_TEST_SUITE_P(Linearizable, LargeTransactions, testing::Values(true));

}  // namespace
}  // namespace torc
