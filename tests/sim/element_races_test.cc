// Increments, expiries and removals of elements race, because one of them is in doubt or runs in another
// datacenter. None of them undoes more than some order of the commands would.
#include <fmt/format.h>

#include "tests/sim/backed_cluster.h"

namespace torc {
namespace {
namespace element_races_test_cc {

using testing::StartsWith;

/// The parameter is the number of other elements. Hundreds are kept in pages, and thousands are compared
/// range by range.
class RunningTotals : public BackedCluster, public testing::WithParamInterface<int> {
  protected:
    explicit RunningTotals(unsigned datacenters = 1) : BackedCluster(3, "auto", datacenters) {
        for (unsigned machine = 0; machine < cluster_.size(); ++machine) core(machine).least_paged = 512;
        std::string fields = "HSET {t}hash", members = "ZADD {t}zset";
        for (int i = 0; i < GetParam(); ++i) {
            fields += fmt::format(" other-field-{} 1", i);
            members += fmt::format(" 1 other-member-{}", i);
        }
        ask(connect(a_), {fields, members});
    }
    /// Each type has the elements `set`, `removed` and `kept`.
    static std::vector<std::string> increments(int amount) {
        std::vector<std::string> commands;
        for (const char* const name : {"set", "removed", "kept"}) {
            commands.push_back(fmt::format("HINCRBY {{t}}hash {} {}", name, amount));
            commands.push_back(fmt::format("ZINCRBY {{t}}zset {} {}", amount, name));
        }
        return commands;
    }
    void run(unsigned machine, const std::vector<std::string>& commands) {
        for (const std::string& command : commands)
            ASSERT_THAT(ask(machine, command), testing::Not(StartsWith("-"))) << command;
    }
    void cut_off_first_replica_during(const std::vector<std::string>& commands) {
        cluster_.run_for(kS);
        isolate(a_);
        std::vector<Reply> replies;
        for (const std::string& command : commands) replies.push_back(send(a_, kLane, command));
        cluster_.run_for(5 * kS);
        for (const Reply& reply : replies) ASSERT_THAT(*reply, StartsWith("-INDOUBT"));
    }
    void heal_and_expect(const std::string& set_removed_kept) {
        cluster_.net.heal();
        settle();
        expect_everywhere("HMGET {t}hash set removed kept", "*3\r\n" + set_removed_kept);
        expect_everywhere("ZMSCORE {t}zset set removed kept", "*3\r\n" + set_removed_kept);
    }

    const std::vector<std::string> resets_ = {"HSET {t}hash set 100", "ZADD {t}zset 100 set",
                                              "HDEL {t}hash removed", "ZREM {t}zset removed"};
};

TEST_P(RunningTotals, AnIncrementInDoubtUndoesNoLaterWrite) {
    run(a_, increments(5));
    cut_off_first_replica_during(increments(1));
    run(b_, resets_);
    heal_and_expect(bulk("100") + "$-1\r\n" + bulk("6"));
}

TEST_P(RunningTotals, AnIncrementInDoubtBringsNoDeletedKeyBack) {
    run(a_, increments(5));
    cut_off_first_replica_during(increments(1));
    run(b_, {"DEL {t}hash {t}zset"});
    heal_and_expect("$-1\r\n$-1\r\n$-1\r\n");
}

TEST_P(RunningTotals, AWriteInDoubtUndoesNoLaterIncrement) {
    cut_off_first_replica_during({});
    run(b_, increments(5));
    heal_and_expect(bulk("5") + bulk("5") + bulk("5"));
    ASSERT_TRUE(run_until(20 * kS, [this] { return is_current(a_); }));
    cut_off_first_replica_during(resets_);
    for (int i = 0; i < 2; ++i) run(b_, increments(1));
    heal_and_expect(bulk("102") + bulk("2") + bulk("7"));
}

TEST_P(RunningTotals, AFieldExpiryInDoubtUndoesNoLaterRemoval) {
    run(a_, increments(5));
    cut_off_first_replica_during({"HEXPIRE {t}hash 9000 FIELDS 3 set removed kept"});
    run(b_, resets_);
    heal_and_expect(bulk("100") + "$-1\r\n" + bulk("5"));
    expect_everywhere("HTTL {t}hash FIELDS 2 set removed", "*2\r\n:-1\r\n:-2\r\n");
    EXPECT_THAT(ask(b_, "HTTL {t}hash FIELDS 1 kept"), StartsWith("*1\r\n:89"));
}

TEST_P(RunningTotals, AFieldExpiryInDoubtBringsNoDeletedKeyBack) {
    run(a_, increments(5));
    cut_off_first_replica_during({"HEXPIRE {t}hash 9000 FIELDS 3 set removed kept"});
    run(b_, {"DEL {t}hash"});
    cluster_.net.heal();
    settle();
    expect_everywhere("EXISTS {t}hash", ":0\r\n");
}

INSTANTIATE_TEST_SUITE_P(Backing, RunningTotals, testing::Values(1, 300, 3000));

/// Each node is a datacenter of its own, and coordinates all keys there.
class RacingDatacenters : public RunningTotals {
  protected:
    RacingDatacenters() : RunningTotals(3) {}

    /// Each side's commands are acknowledged before the other hears of them.
    void race(const std::vector<std::string>& at_a, const std::vector<std::string>& at_b) {
        cluster_.run_for(kS);
        isolate(a_);
        std::vector<Reply> replies;
        for (const auto& [machine, commands] : {std::pair(a_, &at_a), std::pair(b_, &at_b)})
            for (const std::string& command : *commands)
                replies.push_back(send(machine, kLane, "TORC.WITH R one W one " + command));
        cluster_.run_for(100 * kMs);
        for (const Reply& reply : replies) ASSERT_THAT(*reply, testing::MatchesRegex("[:$*].*"));
        cluster_.net.heal();
        settle();
    }
};

TEST_P(RacingDatacenters, AFieldExpiryLosesNoIncrementOrValue) {
    run(a_, {"HSET {t}hash stored 5 text old", "HINCRBY {t}hash added 5"});
    race({"HINCRBY {t}hash stored 1", "HINCRBY {t}hash added 1", "HSET {t}hash text new"},
         {"HINCRBY {t}hash added 10", "HEXPIRE {t}hash 9000 FIELDS 3 stored added text"});
    expect_everywhere("HMGET {t}hash stored added text", "*3\r\n" + bulk("6") + bulk("16") + bulk("new"));
    for (const unsigned machine : {a_, b_, c_})
        EXPECT_THAT(ask(machine, "HTTL {t}hash FIELDS 3 stored added text"),
                    testing::MatchesRegex("\\*3..:89[0-9]+..:89[0-9]+..:-1.."));
    race({"HINCRBY {t}hash stored 1", "HGETEX {t}hash EX 100 FIELDS 1 added"},
         {"HPERSIST {t}hash FIELDS 2 stored added", "HINCRBY {t}hash added 10"});
    expect_everywhere("HMGET {t}hash stored added", "*2\r\n" + bulk("7") + bulk("26"));
    expect_everywhere("HTTL {t}hash FIELDS 2 stored added", "*2\r\n:-1\r\n:-1\r\n");
}

TEST_P(RacingDatacenters, AWriteInDoubtRemovesNothingThatWasRenewed) {
    ask(connect(a_), {"HSETEX {t}hash PX 500 FIELDS 1 f v", "HSETEX {t}alone PX 500 FIELDS 1 f v",
                      "SADD {t}set m", "PEXPIRE {t}set 500"});
    isolate(a_);
    ASSERT_EQ(
        ask(connect(b_), {"HPERSIST {t}hash FIELDS 1 f", "HPERSIST {t}alone FIELDS 1 f", "PERSIST {t}set"}),
        "*1\r\n:1\r\n*1\r\n:1\r\n:1\r\n");
    cluster_.run_for(300 * kMs);
    for (const char* const write : {"HSET {t}hash g v", "HINCRBY {t}alone g 1", "SADD {t}set other"})
        send(a_, kLane, write);
    cluster_.run_for(5 * kS);
    cluster_.net.heal();
    settle();
    expect_everywhere("HGET {t}hash f", bulk("v"));
    expect_everywhere("HGET {t}alone f", bulk("v"));
    expect_everywhere("SISMEMBER {t}set m", ":1\r\n");
}

TEST_P(RacingDatacenters, APipelineKeepsItsOrderAroundAnExpiredKey) {
    const Connection client = connect(a_);
    for (int round = 0; round < 20; ++round) {
        write(client, {"SET {t}n 5 PX 1"});
        cluster_.run_for(5 * kMs);
        ASSERT_EQ(ask(client, {"INCR {t}other", "INCR {t}n", "GET {t}n", "MULTI", "INCR {t}n", "EXEC"}),
                  fmt::format("+OK\r\n:{}\r\n:1\r\n$1\r\n1\r\n+OK\r\n+QUEUED\r\n*1\r\n:2\r\n", round + 1));
    }
}

TEST_P(RacingDatacenters, InsertionsAtOnePointWriteNoOtherElement) {
    constexpr int kInsertions = 60;
    std::string push = "RPUSH {t}list popped pivot";
    for (int i = 0; i < GetParam(); ++i) push += fmt::format(" other-{}", i);
    run(a_, {push});
    std::vector<std::string> at_a, at_b = {"LPOP {t}list"};
    for (int i = 0; i < kInsertions; ++i) {
        at_a.push_back(fmt::format("LINSERT {{t}}list BEFORE pivot a{}", i));
        at_b.push_back(fmt::format("LINSERT {{t}}list AFTER pivot b{}", i));
    }
    race(at_a, at_b);
    expect_everywhere("LLEN {t}list", fmt::format(":{}\r\n", GetParam() + 1 + 2 * kInsertions));
    expect_everywhere("LINDEX {t}list 0", bulk("a0"));
    expect_everywhere("LRANGE {t}list 59 61", "*3\r\n" + bulk("a59") + bulk("pivot") + bulk("b59"));
    race({"LREM {t}list 1 a59"}, {"LINSERT {t}list AFTER a58 between"});
    expect_everywhere("LRANGE {t}list 58 60", "*3\r\n" + bulk("a58") + bulk("between") + bulk("pivot"));
}

TEST_P(RacingDatacenters, IncrementsThatRoundAllCount) {
    run(a_, {"ZINCRBY {t}zset 1e17 m", "HSET {t}hash f 1e-01"});
    run(b_, {"ZINCRBY {t}zset -1e17 m"});
    ASSERT_EQ(ask(b_, "ZINCRBY {t}zset 0.5 m"), bulk("0.5"));
    cluster_.run_for(kS);
    expect_everywhere("ZSCORE {t}zset m", bulk("0.5"));
    race({"ZINCRBY {t}zset 1024 m", "HINCRBYFLOAT {t}hash f 1"},
         {"ZINCRBY {t}zset 2048.25 m", "HINCRBYFLOAT {t}hash f 2"});
    expect_everywhere("ZSCORE {t}zset m", bulk("3072"));  // the parts have no room for the fractions
    expect_everywhere("HGET {t}hash f", bulk("3.1"));
}

/// Nobody can remove the keys in the background, since that needs a majority of the datacenters.
TEST_P(RacingDatacenters, WhatHasExpiredStartsAnewOnBothSides) {
    run(a_, {"HINCRBY {t}key n 5", "HINCRBY {t}hash n 5", "SADD {t}set m"});
    run(a_, {"EXPIRE {t}key 2", "HEXPIRE {t}hash 2 FIELDS 1 n", "EXPIRE {t}set 2"});
    isolate(a_);
    isolate(b_);
    cluster_.run_for(2 * kS);
    race({"HINCRBY {t}key n 1", "HINCRBY {t}hash n 1", "SADD {t}set other"},
         {"HINCRBY {t}key n 10", "HINCRBY {t}hash n 10", "SADD {t}set m"});
    expect_everywhere("HGET {t}key n", bulk("11"));
    expect_everywhere("HGET {t}hash n", bulk("11"));
    expect_everywhere("SMISMEMBER {t}set m other", "*2\r\n:1\r\n:1\r\n");
}

INSTANTIATE_TEST_SUITE_P(Backing, RacingDatacenters, testing::Values(1, 300, 3000));

}  // namespace element_races_test_cc
}  // namespace
}  // namespace torc
