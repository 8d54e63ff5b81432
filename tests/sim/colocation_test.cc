// Co-location on five simulated nodes: keys move under load, and with a fault at each step.
#include "commands/client_state.h"
#include "keyspace/cluster_state/transaction_state.h"
#include "resp/reply_tree.h"
#include "sim/cluster_probes.h"
#include "tests/sim/leader_clients_fixture.h"

namespace torc {
namespace {

/// The keys `key*` get the slot of `home_`, which machine 2 coordinates. Machine 1 coordinates the own slot
/// of `x_`.
class KeyMoves : public LeaderClientsFixture, public testing::WithParamInterface<bool> {
  protected:
    KeyMoves()
        : LeaderClientsFixture({.anti_entropy_seconds = 60,
                                .threads = 2,
                                .varies_paging = false,
                                .waits_for_groups = GetParam()},
                               5) {
        if (GetParam()) {
            EXPECT_EQ(ask(0, "TORC.RING LINEARIZABLE ADD \"\""), "+OK\r\n");
        }
        settle();
    }

    void settle() {
        std::string why;
        for (int i = 0; i < 600 && !(cluster_.is_quiet(&why) && remaining_locks(cluster_).empty()); ++i)
            cluster_.run_for(kS / 5);
        EXPECT_TRUE(cluster_.is_quiet()) << why;
        EXPECT_EQ(remaining_locks(cluster_), "");
    }

    /// Adds the rule or removes it. Returns when all members know that keys are to move, and none has moved.
    void begin_change() {
        write(connect(0), {ring(0).colocation.rules.empty() ? "TORC.RING COLOCATE ADD " + home_ + " key*"
                                                            : "TORC.RING COLOCATE REMOVE key*"});
        ASSERT_TRUE(run_until(20 * kS, [&] { return ring(4).colocation.moves_keys(); }));
    }

    /// Runs the move of `x_` as far as this: 1 and 2 its names are locked, 3 committed, 4 copied, 5 deleted.
    void run_steps(int steps) {
        const auto changes = [&] {
            return core(1).transactions->shards.changes(shard_of(key_slot(x_))) +
                   core(2).transactions->shards.changes(shard_of(key_slot(home_)));
        };
        for (int i = 0; i < 500'000 && steps != 0; ++i) {
            const uint64_t before = changes();
            cluster_.run_for(10);
            if (changes() != before) --steps;
        }
        EXPECT_EQ(steps, 0);
    }

    void restart(const std::vector<unsigned>& machines) {
        for (const unsigned machine : machines) ASSERT_TRUE(cluster_.start(machine));
        settle();
    }

    std::string elements() {
        std::string joined;
        const ReplyTree list = reply_tree(ask(4, "LRANGE " + x_ + " 0 -1"));
        for (const ReplyTree& element : list.items) joined += element.text;
        return list.items.empty() ? list.text : joined;
    }

    uint64_t transactions(unsigned machine) { return core(machine).transactions->counters.committed; }

    const std::string x_ = keys_of({1, 3}, 1).front(), home_ = keys_of({2, 4}, 1).front();
};

TEST_P(KeyMoves, ValuesGoThereAndBackUnchanged) {
    std::string large = "RPUSH key:large";
    for (int i = 0; i < 2000; ++i) large += fmt::format(" element-{}", i);
    const std::vector<std::pair<std::string, std::string>> cases = {
        {"SET key:text v EX 1000", "PEXPIRETIME key:text"},
        {"INCRBY key:counter 7", "GET key:counter"},
        {"SETRANGE key:bits 100000 x", "BITPOS key:bits 1"},
        {"HSETEX key:hash EX 1000 FIELDS 1 f v", "HPEXPIRETIME key:hash FIELDS 1 f"},
        {"ZADD {key:z}tagged 1.5 m", "ZSCORE {key:z}tagged m"},
        {"XGROUP CREATE key:stream g $ MKSTREAM", "XINFO GROUPS key:stream"},
        {"JSON.SET key:json $ [1]", "JSON.GET key:json"},
        {"BF.ADD key:filter a", "BF.EXISTS key:filter a"},
        {"TORC.SET key:two a CONTEXT -", "TORC.SIBLINGS key:two"},
        {"TORC.SET key:two b CONTEXT -", "GET key:two"},
        {large, "LRANGE key:large 0 -1"},
        {"SET other 1", "DBSIZE"},
    };
    const Connection client = connect(3);
    const auto values = [&] {
        std::string replies;
        for (const auto& [command, question] : cases) replies += ask(client, {question});
        return replies;
    };
    ask(client, {"SELECT 3"});
    for (const auto& [command, question] : cases)
        ASSERT_FALSE(ask(client, {command}).starts_with('-')) << command;
    const std::string before = values();
    ASSERT_FALSE(before.contains("\n-")) << before;
    for (const int64_t in_home : {10, 0, 10}) {
        begin_change();
        EXPECT_EQ(values(), before);
        settle();
        EXPECT_EQ(values(), before);
        EXPECT_EQ(core(2).cells[shard_of(key_slot(home_))].keys, in_home);
    }
}

TEST_P(KeyMoves, CommandsLoseNothingWhileKeysMove) {
    std::vector<Connection> clients;
    for (unsigned machine = 0; machine < 5; ++machine) clients.push_back(connect(machine));
    write(connect(0), {"TORC.RING COLOCATE ADD key*"});
    int sent = 0;
    for (; sent < 3000 && ring(0).colocation.generation < 2; ++sent) {
        write(clients[static_cast<size_t>(sent) % clients.size()],
              {"INCR key:count", fmt::format("MSET key:a{0} 1 key:b{0} 1", sent),
               "EVAL \"return redis.call('RPUSH', 'key:list', 1)\" 1 key:count"});
        cluster_.run_for(20 * kMs);
    }
    cluster_.run_for(3 * kS);
    for (const Connection& client : clients)
        EXPECT_THAT(*client.received, testing::Not(testing::HasSubstr("-")));
    EXPECT_EQ(ask(1, "GET key:count"), bulk(std::to_string(sent)));
    EXPECT_EQ(ask(2, "LLEN key:list"), fmt::format(":{}\r\n", sent));
    EXPECT_EQ(ask(3, "DBSIZE"), fmt::format(":{}\r\n", 2 * sent + 2));
    std::string exists = "EXISTS";
    for (int i = 0; i < sent; ++i) exists += fmt::format(" key:a{0} key:b{0}", i);
    EXPECT_EQ(ask(4, exists), fmt::format(":{}\r\n", 2 * sent));
}

TEST_P(KeyMoves, AListSurvivesACrashAtEachStep) {
    ask(0, "RPUSH " + x_ + " a b");
    // Each machine has the old name in one direction, where it also runs the move, and the new name in the
    // other.
    for (int round = 0; round < 10; ++round) {
        SCOPED_TRACE(round);
        begin_change();
        run_steps(1 + round / 2);
        isolate(2);  // so its last write reaches only its own log
        cluster_.run_for(20 * kMs);
        cluster_.crash(2);
        cluster_.net.heal();
        cluster_.run_for(6 * kS);
        const std::string expected = round % 2 == 0 ? "ba" : "ab";
        EXPECT_EQ(ask(4, fmt::format("LMOVE {0} {0} LEFT RIGHT", x_)), bulk(expected.substr(1)));
        restart({2});
        ASSERT_EQ(elements(), expected);
        ASSERT_EQ(ask(0, "DBSIZE"), ":1\r\n");
    }
}

TEST_P(KeyMoves, ASilentReplicaHoldsAKeyOnlyUntilItIsDeclaredDown) {
    ask(0, "RPUSH " + x_ + " a b");
    begin_change();
    run_steps(3);
    isolate(4);
    const int64_t began_us = cluster_.events.now_us();
    EXPECT_EQ(ask(0, "RPUSH " + x_ + " c"), ":3\r\n");
    EXPECT_LT(cluster_.events.now_us() - began_us, 3 * kS);
}

TEST_P(KeyMoves, AListSurvivesAPowerLossAtEachStep) {
    ask(0, "RPUSH " + x_ + " a b");
    for (int steps = 3; steps <= 5; ++steps) {
        cluster_.run_for(3 * kS);
        begin_change();
        run_steps(steps);
        // Only the node with the old name keeps what it hasn't synced.
        const unsigned source = ring(0).colocation.rules.empty() ? 2 : 1;
        for (unsigned machine = 0; machine < 5; ++machine)
            machine == source ? cluster_.crash(machine) : cluster_.power_loss(machine);
        restart({0, 1, 2, 3, 4});
        ASSERT_EQ(elements(), "ab") << steps;
    }
}

TEST_P(KeyMoves, BlockedClientsAndWatchesFollowTheirKeys) {
    for (int round = 0; round < 2; ++round) {
        std::vector<Connection> consumers;
        for (unsigned machine = 0; machine < 5; ++machine)
            write(consumers.emplace_back(connect(machine)), {"BLPOP " + x_ + " 0"});
        const Connection early = connect(0), late = connect(1);
        ask(early, {"WATCH key:watched", "MULTI"});
        begin_change();
        ask(late, {"WATCH key:watched", "MULTI"});
        ask(3, "RPUSH " + x_ + " job job");
        settle();
        ask(connect(3), {"RPUSH " + x_ + " job job job", "SET key:watched 1", "DEL key:watched"});
        for (const Connection& consumer : consumers)
            EXPECT_EQ(read(consumer, kS), "*2\r\n" + bulk(x_) + bulk("job"));
        EXPECT_EQ(ask(early, {"EXEC"}) + ask(late, {"EXEC"}), "*-1\r\n*-1\r\n");
        ask(late, {"WATCH key:watched", "MULTI"});
        EXPECT_EQ(ask(late, {"EXEC"}), "*0\r\n");
    }
}

TEST_P(KeyMoves, AWatchSucceedsIfItsKeysAreSeparatedWhileItRuns) {
    begin_change();
    settle();
    const Connection client = connect(0);
    const Connection admin = connect(3);
    ask(2, "CLIENT PAUSE 1500");  // delays the read of the keys' versions
    write(client, {"WATCH key:a key:b"});
    cluster_.run_for(10 * kMs);
    write(admin, {"TORC.RING COLOCATE REMOVE key*"});
    ASSERT_TRUE(run_until(kS, [&] { return ring(0).colocation.moves_keys(); }));
    ASSERT_EQ(*client.received, "");
    EXPECT_EQ(read(client), "+OK\r\n");
    settle();
    ask(3, "SET key:b 1");
    ask(client, {"MULTI"});
    EXPECT_EQ(ask(client, {"EXEC"}), "*-1\r\n");
}

TEST_P(KeyMoves, BlockedClientsAreCalledInOrderUnderEitherName) {
    ask(0, "XADD " + x_ + " 1-1 f v");
    begin_change();
    cluster_.crash(3);  // so the stream keeps its old name, while a new list gets the new one
    cluster_.run_for(10 * kS);
    ASSERT_EQ(core(1).cells[shard_of(key_slot(x_))].keys, 1);
    const Connection reader = connect(0);
    write(reader, {"XREAD BLOCK 0 STREAMS " + x_ + " $"});
    std::vector<Connection> consumers;
    for (const unsigned machine : {4U, 0U, 1U}) {
        write(consumers.emplace_back(connect(machine)), {"BLPOP key:list 0"});
        cluster_.run_for(70 * kMs);
    }
    ask(connect(2), {"XADD " + x_ + " 2-2 f v", "RPUSH key:list 0 1 2"});
    EXPECT_THAT(read(reader, 200 * kMs), testing::HasSubstr("2-2"));
    for (size_t i = 0; i < consumers.size(); ++i)
        EXPECT_THAT(read(consumers[i], 200 * kMs), testing::EndsWith(bulk(std::to_string(i))));
}

TEST_P(KeyMoves, ReadersOfAStreamMissNoEntryInAnyPhase) {
    std::vector<Connection> readers;
    for (unsigned machine = 0; machine < 5; ++machine) readers.push_back(connect(machine));
    const Connection writer = connect(3);
    cluster_.run_for(10 * kMs);
    for (int id = 1; ring(0).colocation.generation < 4; ++id) {
        ASSERT_LT(id, 500);
        if (!ring(0).colocation.is_changing())
            write(connect(0), {ring(0).colocation.rules.empty() ? "TORC.RING COLOCATE ADD " + home_ + " key*"
                                                                : "TORC.RING COLOCATE REMOVE key*"});
        for (size_t i = 0; i < readers.size(); ++i)
            write(readers[i], {"XREAD BLOCK 0 STREAMS " + x_ + ((i + id) % 2 == 0 ? " $" : " other $ $")});
        ASSERT_TRUE(run_until(5 * kS, [&] {
            return std::ranges::all_of(readers, [](const Connection& reader) {
                return reader.session->lock()->state().block_status.is_blocked();
            });
        }));
        cluster_.run_for(id % 4 * 70 * kMs);
        write(writer, {fmt::format("XADD {} {}-1 f v", x_, id)});
        ASSERT_TRUE(run_until(5 * kS, [&] {
            return std::ranges::none_of(readers,
                                        [](const Connection& reader) { return reader.received->empty(); });
        })) << id;
        for (const Connection& reader : readers)
            ASSERT_THAT(std::exchange(*reader.received, {}), testing::HasSubstr(fmt::format("{}-1", id)));
    }
}

TEST_P(KeyMoves, AWriteThatAReplicaHasMissedMovesToo) {
    cluster_.crash(1);
    cluster_.run_for(5 * kS);
    ASSERT_EQ(ask(0, "RPUSH " + x_ + " a"), ":1\r\n");
    ASSERT_TRUE(cluster_.start(1));
    const std::string add_rule = "TORC.RING COLOCATE ADD " + home_ + " key*";
    for (int tries = 0; tries < 100 && !ring(0).colocation.has_rules(); ++tries) ask(0, add_rule);
    settle();
    EXPECT_EQ(core(2).cells[shard_of(key_slot(home_))].keys, 1);
    EXPECT_EQ(elements(), "a");
}

TEST_P(KeyMoves, CachingClientsHearOfWritesButNotOfMoves) {
    const Connection client = connect(0);
    ask(client, {"HELLO 3", "CLIENT TRACKING ON BCAST NOLOOP", "SET " + x_ + " 1"});
    begin_change();
    settle();
    EXPECT_EQ(read(client, 100 * kMs), "");
    ask(3, "INCR " + x_);
    EXPECT_EQ(read(client), ">2\r\n" + bulk("invalidate") + "*1\r\n" + bulk(x_));
}

TEST_P(KeyMoves, WalksSeeEveryKey) {
    const Connection client = connect(0);
    std::string mset = "MSET " + x_ + " 1";
    for (int i = 1; i < 60; ++i) mset += fmt::format(" key:{} 1", i);
    ask(client, {mset});
    for (const size_t keys_before_change : {45, 1}) {
        std::set<std::string> listed;
        const uint64_t generation = ring(0).colocation.generation;
        std::string cursor = "0";
        do {
            const ReplyTree page = reply_tree(ask(client, {"SCAN " + cursor + " COUNT 5"}));
            cursor = page.items.at(0).text;
            for (const ReplyTree& key : page.items.at(1).items) listed.insert(key.text);
            if (listed.size() < keys_before_change || ring(0).colocation.generation != generation) continue;
            begin_change();
            settle();
        } while (cursor != "0");
        EXPECT_EQ(listed.size(), 60);
    }
    begin_change();
    run_steps(20);
    cluster_.crash(3);  // the move stalls
    cluster_.run_for(10 * kS);
    ASSERT_TRUE(ring(0).colocation.moves_keys());
    EXPECT_GE(reply_tree(ask(client, {"SCAN 0 COUNT 500"})).items.at(1).items.size(), 60);
    EXPECT_EQ(ask(client, {"DBSIZE"}), ":60\r\n");
    EXPECT_EQ(reply_tree(ask(client, {"KEYS *"})).items.size(), 60);
    EXPECT_EQ(ask(client, {"FLUSHALL"}), "+OK\r\n");
    restart({3});
    EXPECT_EQ(ask(client, {"DBSIZE"}), ":0\r\n");
}

TEST_P(KeyMoves, KeysReturnIfTheirNewSlotHasNoRoom) {
    ask(0, "RPUSH " + x_ + " a b");
    ask(0, "SET " + home_ + " 1");  // an empty node is below any limit
    ASSERT_EQ(ask(2, "CONFIG SET maxmemory-policy noeviction maxmemory 1"), "+OK\r\n");
    cluster_.run_for(2 * kS);
    begin_change();
    settle();
    EXPECT_FALSE(ring(0).colocation.has_rules());
    EXPECT_EQ(elements(), "ab");
}

TEST_P(KeyMoves, TheRingLearnsABusyQueue) {
    const Connection client = connect(0);
    const std::string add_job =
        "EVAL \"local id = redis.call('INCR', KEYS[1]) redis.call('SET', 'bull:q:' .. id, 1) "
        "return redis.call('LPUSH', KEYS[2], id)\" 2 bull:q:id bull:q:wait";
    int jobs = 0;
    for (; jobs < 400 && ring(0).colocation.generation < 2; ++jobs) {
        write(client, {add_job});
        cluster_.run_for(80 * kMs);
    }
    settle();
    read(client);
    EXPECT_THAT(ask(1, "TORC.RING COLOCATE LIST"), testing::HasSubstr("bull:q:*"));
    const uint64_t before = transactions(0);
    EXPECT_EQ(ask(client, {add_job}), fmt::format(":{}\r\n", jobs + 1));
    EXPECT_EQ(transactions(0), before);
    EXPECT_EQ(ask(3, "GET bull:q:1"), bulk("1"));
}

INSTANTIATE_TEST_SUITE_P(Leaderless, KeyMoves, testing::Values(false));
INSTANTIATE_TEST_SUITE_P(Linearizable, KeyMoves, testing::Values(true));

class LearnedRules : public LeaderClientsFixture {
  protected:
    LearnedRules() : LeaderClientsFixture({.anti_entropy_seconds = 60, .threads = 2}, 5) {}
};

TEST_F(LearnedRules, CoverQuietQueuesAndWidePopsButNoNamespace) {
    const std::string add_job =
        "EVAL \"for i = 1, 5 do redis.call('SET', ARGV[1] .. i, 1) end redis.call('INCR', KEYS[1])\" 2";
    const std::string log_in = "EVAL \"redis.call('SET', KEYS[1], 1) redis.call('INCR', KEYS[2])\" 2";
    std::string pop = "LMPOP 80";
    for (int i = 0; i < 80; ++i) pop += fmt::format(" list:{}", i);
    const Connection client = connect(0);
    const auto has_rule = [&](std::string_view key) { return ring(0).colocation.rules.find(key) != nullptr; };
    for (int round = 0; round < 60 && !(has_rule("bull:q1:id") && has_rule("list:79")); ++round) {
        for (int i = 0; i < 12; ++i) {
            write(client, {fmt::format("{} app:{}x{} app:logins", log_in, round, i), "GET bull:q0:id",
                           "GET bull:q0:1", "GET bull:q0:2"});
            if (i % 4 == round % 4)
                write(client, {fmt::format("{0} bull:q{1}:id bull:q{1}:wait bull:q{1}:", add_job, i)});
        }
        write(client, {pop + " LEFT", pop + " LEFT"});
        cluster_.run_for(700 * kMs);
    }
    EXPECT_TRUE(has_rule("bull:q1:id"));
    EXPECT_TRUE(has_rule("list:79"));
    EXPECT_FALSE(has_rule("bull:q0:id"));  // other commands use it much more
    EXPECT_FALSE(has_rule("app:logins"));
}

class KeysOfTwoDatacenters : public LeaderClientsFixture {
  protected:
    KeysOfTwoDatacenters()
        : LeaderClientsFixture({.datacenters = 2, .threads = 2, .directives = {"--replication-factor", "1"}},
                               4) {}
};

/// The other datacenter could get the deletion under the old name before the value under the new one.
TEST_F(KeysOfTwoDatacenters, DoNotMove) {
    EXPECT_THAT(ask(0, "TORC.RING COLOCATE ADD key*"), testing::HasSubstr("datacenter"));
    EXPECT_FALSE(ring(0).colocation.has_rules());
}

}  // namespace
}  // namespace torc
