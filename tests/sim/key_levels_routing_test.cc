// The routing of commands on a ring whose keys have different levels, and whose shards are groups of their
// own.
#include "tests/sim/leader_clients_fixture.h"

namespace torc {
namespace {

using testing::EndsWith;
using testing::HasSubstr;
using testing::StartsWith;

class KeyLevelsRouting : public LeaderClientsFixture {
  protected:
    KeyLevelsRouting() : LeaderClientsFixture({.seed = 1, .anti_entropy_seconds = 60, .threads = 2}) {}

    void switch_level(const std::string& words) {
        const uint64_t epoch = ring(0).epoch;
        ASSERT_THAT(ask(0, "TORC.RING LINEARIZABLE " + words), StartsWith("+"));
        ASSERT_TRUE(run_until(15 * kS, [&] {
            return std::ranges::all_of(std::array{0u, 1u, 2u}, [&](unsigned machine) {
                return ring(machine).epoch >= epoch + 2 && !ring(machine).level_switch;
            });
        }));
    }
};

TEST_F(KeyLevelsRouting, OnlyCommandsThatAreSplitAnywayMayMixLevels) {
    switch_level("ADD lock:");
    const Connection client = connect(1);
    EXPECT_EQ(ask(client, {"MSET lock:a 1 lock:b 2 cache 3"}), "+OK\r\n");
    EXPECT_EQ(ask(client, {"WAIT 2 0"}), ":2\r\n");
    EXPECT_EQ(ask(client, {"MGET lock:b cache lock:a"}), "*3\r\n" + bulk("2") + bulk("3") + bulk("1"));
    EXPECT_THAT(ask(client, {"MSET lock:{t} 1 {t} 2"}), HasSubstr("different levels"));
    EXPECT_THAT(ask(client, {"MULTI", "SET lock:{t} 1", "SET {t} 2", "EXEC"}), HasSubstr("different levels"));
    EXPECT_THAT(ask(client, {"WATCH {t}", "MULTI", "SET lock:{t} 1", "EXEC"}), HasSubstr("different levels"));
    EXPECT_THAT(ask(client, {"WATCH lock:{t}", "MULTI", "SET {t} 1", "EXEC"}), HasSubstr("different levels"));
    EXPECT_EQ(ask(client, {"EXISTS lock:{t} {t} cache"}), ":1\r\n");
    EXPECT_EQ(ask(client, {"FLUSHALL"}), "+OK\r\n");
    EXPECT_EQ(ask(client, {"EXISTS lock:a lock:b cache"}), ":0\r\n");
}

TEST_F(KeyLevelsRouting, ALinearizablePipelineKeepsItsOrderBeforeTheSwitchToOneCoordinator) {
    constexpr int kKeys = 12;
    switch_level("ADD lock:");
    const auto key = [](int number) { return "lock:" + std::to_string(number); };
    std::vector<std::string> writes;
    for (int i = 0; i < kKeys; ++i) {
        ASSERT_EQ(ask(0, "DEL " + key(i)), ":0\r\n");  // its group now has a leader
        writes.push_back("SET " + key(i) + " 1");
    }
    ASSERT_EQ(ring(0).mode(), RingMode::undecided);
    cluster_.net.set_clog(0, 1, 300 * kMs);
    write(connect(0), writes);
    cluster_.run_for(20 * kMs);
    std::string shown;
    for (int i = kKeys - 1; i >= 0; --i) shown += ask(2, "EXISTS " + key(i)).at(1);
    EXPECT_THAT(shown, testing::MatchesRegex("0+1*")) << "from the last key to the first";
}

TEST_F(KeyLevelsRouting, AFlushGoesInStepsAndOutlivesItsClient) {
    switch_level("ADD lock:");
    std::string mset = "MSET";
    for (int i = 0; i < 100; ++i)
        mset += " lock:" + std::to_string(i) + " 1 plain:" + std::to_string(i) + " 1";
    const Connection client = connect(1);
    ASSERT_EQ(ask(client, {mset}), "+OK\r\n");
    const std::atomic<uint64_t>& sent = core(1).counters.forwards_sent;
    const uint64_t before = sent;
    write(client, {"FLUSHALL"});
    for (int us = 0; us < kS && sent == before; us += 10) cluster_.run_for(10);
    EXPECT_THAT(sent - before, testing::AllOf(testing::Gt(0u), testing::Lt(200u)));
    disconnect(client);
    cluster_.run_for(kS);
    EXPECT_EQ(ask(2, "DBSIZE"), ":0\r\n");
}

TEST_F(KeyLevelsRouting, AWatchEndsWhenItsKeyChangesItsLevel) {
    const std::vector<Connection> clients = {connect(0), connect(1), connect(2)};
    for (const std::string change : {"ADD lock:", "REMOVE lock:"}) {
        for (const Connection& client : clients) ASSERT_EQ(ask(client, {"WATCH lock:a"}), "+OK\r\n");
        switch_level(change);
        ASSERT_EQ(ask(0, "SET lock:a changed"), "+OK\r\n");
        for (const Connection& client : clients)
            EXPECT_THAT(ask(client, {"MULTI", "SET lock:a mine", "EXEC"}), EndsWith("*-1\r\n"));
    }
}

TEST_F(KeyLevelsRouting, ALaterWatchDoesNotTurnALostWatchIntoAnError) {
    const std::vector<Connection> clients = {connect(0), connect(1), connect(2)};
    for (const Connection& client : clients) ASSERT_EQ(ask(client, {"WATCH lock:{t}a"}), "+OK\r\n");
    switch_level("ADD lock:");
    for (const Connection& client : clients)
        EXPECT_THAT(ask(client, {"WATCH lock:{t}b", "MULTI", "SET lock:{t}a 1", "EXEC"}),
                    EndsWith("*-1\r\n"));
}

TEST_F(KeyLevelsRouting, ACommandThatBlockedBeforeASwitchIsServedByAnyLeader) {
    const std::string key = "lock:{" + keys_of({0}, 1).front() + "}";
    const Connection pop = connect(0);
    write(pop, {"BLPOP " + key + " 0"});
    switch_level("ADD lock:");
    cluster_.run_for(kS);
    cluster_.freeze(0);
    ASSERT_EQ(ask(1, "RPUSH " + key + " job"), ":1\r\n");
    cluster_.thaw(0);
    EXPECT_THAT(read(pop), EndsWith(bulk("job")));
}

TEST_F(KeyLevelsRouting, APopThatIsServedAsASwitchEndsIsNoLongerBlocked) {
    const std::string key = "lock:{" + keys_of({0}, 1).front() + "}";
    const Connection pop = connect(0), push = connect(0);
    const std::string id = std::to_string(std::stoull(ask(pop, {"CLIENT ID"}).substr(1)));
    write(pop, {"BLPOP " + key + " 0"});
    write(connect(0), {"TORC.RING LINEARIZABLE ADD lock:"});
    ASSERT_TRUE(run_until(15 * kS, [&] { return ring(0).level_switch.has_value(); }));
    write(push, {"RPUSH " + key + " job"});
    EXPECT_THAT(read(pop), EndsWith(bulk("job")));
    EXPECT_EQ(ask(0, "CLIENT UNBLOCK " + id), ":0\r\n");
}

TEST_F(KeyLevelsRouting, AWriteThatIsForwardedAsASwitchBeginsWaitsForIt) {
    const std::string key = "lock:{" + keys_of({0}, 1).front() + "}";
    const Connection client = connect(1);
    cluster_.net.set_clog(0, 1, 200 * kMs);  // the client's node hears of the switch late
    cluster_.machine(2).disk_delay_us = 2500 * kMs;
    send(0, kLane, "TORC.RING LINEARIZABLE ADD lock:");
    ASSERT_TRUE(run_until(10 * kS, [&] { return ring(0).level_switch.has_value(); }));
    ASSERT_FALSE(ring(1).level_switch);
    write(client, {"INCR " + key});
    cluster_.net.set_clog(0, 1, 0);
    EXPECT_EQ(read(client, 15 * kS), ":1\r\n");
}

TEST_F(KeyLevelsRouting, CommandsOfSeveralSlotsWaitForOneGroup) {
    switch_level("ADD lock:");
    ASSERT_FALSE(ring(0).has_one_group);
    ASSERT_EQ(ask(1, "SET lock:a 1"), "+OK\r\n");
    EXPECT_EQ(ask(1, "RENAME lock:a lock:b"), "+OK\r\n");
    EXPECT_TRUE(ring(1).has_one_group);
}

// Split among the groups, an MGET could show half of an MSET.
TEST_F(KeyLevelsRouting, SoDoesAnMsetWhoseKeysAreAllLinearizable) {
    switch_level("ADD lock:");
    EXPECT_EQ(ask(1, "MSET lock:a 1 cache 2"), "+OK\r\n");
    ASSERT_FALSE(ring(1).has_one_group);
    EXPECT_EQ(ask(1, "MSET lock:a 1 lock:b 2"), "+OK\r\n");
    EXPECT_TRUE(ring(1).has_one_group);
}

TEST_F(KeyLevelsRouting, AScriptWithUndeclaredKeysRunsOnceInOneGroup) {
    switch_level("ADD lock:");
    find_roles(shard_of(key_slot("lock:a")));
    const Connection client = connect(b_);
    write(client, {"EVAL \"redis.call('INCR', KEYS[1]) return redis.call('INCR', 'lock:b')\" 1 lock:a",
                   "INCR lock:a"});
    EXPECT_EQ(read(client, 15 * kS), ":1\r\n:2\r\n");
}

TEST_F(KeyLevelsRouting, BlockedAndPipelinedCommandsSurviveSwitchesOfTheirLevel) {
    const Connection pop = connect(1), counter = connect(2);
    write(pop, {"BLPOP lock:q 0"});
    int sent = 0;
    bool is_counting = true;
    const std::function<void()> count = [&] {
        write(counter, {"INCR lock:n"});
        ++sent;
        if (is_counting) cluster_.events.after(20 * kMs, count);
    };
    count();
    switch_level("ADD lock:");
    ASSERT_EQ(ask(0, "RPUSH lock:q first"), ":1\r\n");
    EXPECT_THAT(read(pop), EndsWith(bulk("first")));
    write(pop, {"BLPOP lock:q 0"});
    switch_level("REMOVE lock:");
    ASSERT_EQ(ask(0, "RPUSH lock:q second"), ":1\r\n");
    EXPECT_THAT(read(pop), EndsWith(bulk("second")));
    is_counting = false;
    cluster_.run_for(2 * kS);
    std::string expected;
    for (int n = 1; n <= sent; ++n) expected += ":" + std::to_string(n) + "\r\n";
    EXPECT_EQ(*counter.received, expected);
}

}  // namespace
}  // namespace torc
