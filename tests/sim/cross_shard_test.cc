// Cross-shard transactions on five simulated nodes, with a fault at each of their steps.
#include "engine/archive/chain.h"
#include "node/local/core/node_core.h"
#include "tests/keyspace/walks/failed_reads.h"
#include "tests/sim/cross_shard_fixture.h"

namespace torc {
namespace {

class CrossShard : public CrossShardFixture {
  protected:
    /// Moves an element as far as run_steps() says.
    Connection begin_move(uint64_t steps, unsigned executor = 0) {
        ask(connect(0), {"DEL " + x_, "DEL " + y_, "RPUSH " + x_ + " job"});
        return send_move(steps, executor);
    }
    Connection send_move(uint64_t steps, unsigned executor = 0) {
        const Connection client = connect(executor);
        write(client, {move_});
        run_steps(steps);
        return client;
    }

    /// The lengths of both lists, as two digits.
    std::string lengths() { return ask(4, "LLEN " + x_).substr(1, 1) + ask(4, "LLEN " + y_).substr(1, 1); }

    void expect_outcome(const std::string& reply) {
        const std::string found = lengths();
        if (reply == bulk("job")) {
            EXPECT_EQ(found, "01");
            return;
        }
        const bool is_in_doubt = reply.starts_with("-INDOUBT") && !is_linearizable();
        EXPECT_TRUE(reply.empty() || is_in_doubt) << reply;
        EXPECT_TRUE(found == "10" || found == "01") << found;
    }

    void crash_at_each_step(unsigned machine) {
        for (uint64_t steps = 1; steps <= 5; ++steps) {
            SCOPED_TRACE(steps);
            const Connection client = begin_move(steps);
            cluster_.crash(machine);
            const std::string reply = machine == 0 ? "" : read(client);
            EXPECT_EQ(reply.empty(), machine == 0);
            expect_outcome(reply);
            ASSERT_TRUE(cluster_.start(machine));
            settle();
            expect_outcome(reply);
        }
    }

    NodeCore& node_of(unsigned machine) { return cluster_.machine(machine).process->node().core(); }
    Log& log_of(unsigned machine) { return node_of(machine).store->log(); }

    /// Moves the node's cluster time, until its peers correct it.
    void skew(unsigned machine, int64_t us) {
        NodeClock& clock = node_of(machine).environment.clock;
        clock.set_offset_us(clock.offset_us() + us);
    }

    /// Leaves the node's next LSNs ahead of its clock.
    void misdate_log(unsigned machine, int64_t us) {
        skew(machine, us);
        EXPECT_TRUE(log_of(machine).roll());
        skew(machine, -us);
    }

    /// A restore cuts all logs at one LSN, so the steps of a move need rising LSNs.
    void expect_rising_lsns(unsigned fast_machine) {
        const auto last_changes = [this] {
            return std::array{node_of(1).store->shard_lsn(shard_of(key_slot(x_))),
                              node_of(2).store->shard_lsn(shard_of(key_slot(y_)))};
        };
        const Connection client = begin_move(0);
        skew(fast_machine, 300 * kMs);
        std::vector<Lsn> steps;
        for (int i = 0; i < 100'000 && client.received->empty(); ++i) {
            const auto before = last_changes();
            cluster_.run_for(5);
            for (const size_t shard : {0U, 1U})
                if (last_changes()[shard] != before[shard]) steps.push_back(last_changes()[shard]);
        }
        EXPECT_EQ(read(client), bulk("job"));
        ASSERT_EQ(steps.size(), 5U);
        std::sort(steps.begin(), steps.begin() + 2);  // the locks are taken at the same time
        for (size_t i = 2; i < steps.size(); ++i) EXPECT_GT(steps[i], steps[i - 1]) << "step " << i + 1;
        cluster_.run_for(2 * kS);
    }

    std::string move_ = fmt::format("LMOVE {} {} LEFT LEFT", x_, y_);
};

TEST_P(CrossShard, AMovedElementSurvivesWhicheverReadOfTheTargetFails) {
    ask(0, "EVAL \"for i = 1, 600 do redis.call('RPUSH', KEYS[1], i .. ('v'):rep(100)) end\" 1 " + y_);
    SimDisk& disk = *cluster_.machine(2).disk;
    for (unsigned n = 1; n <= 4;
         ++n) {  // the lock table, the head, a page of elements, and one of their history
        SCOPED_TRACE(n);
        ask(0, "RPUSH " + x_ + " job");
        const Connection client = send_move(3);
        ASSERT_TRUE(node_of(2).store->merge_all(true));
        const FailingRead failing(disk, n);
        EXPECT_EQ(read(client), bulk("job"));
        EXPECT_TRUE(failing.has_failed());
        EXPECT_EQ(ask(4, "LLEN " + x_), ":0\r\n");
        ASSERT_EQ(ask(4, "LLEN " + y_), fmt::format(":{}\r\n", 600 + n));
        settle();
    }
}

TEST_P(CrossShard, LsnsOrderTheStepsWhicheverClockIsAhead) {
    expect_rising_lsns(1);
    expect_rising_lsns(2);
}

TEST_P(CrossShard, LsnsOrderTheStepsAfterTheClusterTimeWasSetBack) {
    for (unsigned machine = 0; machine < 5; ++machine) misdate_log(machine, 3600 * kS + 100 * kMs * machine);
    for (unsigned machine = 0; machine < 5; ++machine) ask(machine, "INCR " + keys_of({machine}, 1).front());
    expect_rising_lsns(1);
}

TEST_P(CrossShard, LsnsOfAMisdatedExecutorAreNotFollowedButItPassesOthersOn) {
    misdate_log(0, 3600 * kS);
    ask(0, "INCR " + keys_of({0}, 1).front());
    expect_rising_lsns(1);
    expect_rising_lsns(2);
    const int64_t soon_ms = node_of(3).environment.clock.wall_ms() + 1000;
    for (unsigned machine = 0; machine < 5; ++machine)
        EXPECT_EQ(ms_of_lsn(log_of(machine).last_lsn()) > soon_ms, machine == 0) << machine;
}

TEST_P(CrossShard, AMoveIsWholeWhereverItsExecutorDies) {
    crash_at_each_step(0);
}

TEST_P(CrossShard, AMoveIsWholeWhereverACoordinatorDies) {
    crash_at_each_step(1);
    crash_at_each_step(2);
}

TEST_P(CrossShard, ARestartedCoordinatorRecoversAnOldLockAtOnce) {
    for (const int64_t down_ms : {300, 400, 500, 600, 700}) {
        SCOPED_TRACE(down_ms);
        begin_move(4, 1);
        cluster_.crash(1);
        cluster_.run_for(down_ms * kMs);
        ASSERT_TRUE(cluster_.start(1));
        const int64_t began_us = cluster_.events.now_us();
        EXPECT_EQ(lengths(), "01");
        // lengths() alone takes 210 ms. The node sweeps every 100 ms, and its first sweep may come before it
        // coordinates the shard again.
        EXPECT_LT(cluster_.events.now_us() - began_us, (210 + 2 * 100) * kMs);
        settle();
    }
}

TEST_P(CrossShard, AWatchOnANodeThatIsLoadingIsAnswered) {
    cluster_.crash(1);
    ASSERT_TRUE(cluster_.start(1));
    ASSERT_TRUE(node_of(1).loading);
    EXPECT_THAT(ask(1, fmt::format("WATCH {} {}", x_, y_)),
                testing::AnyOf("+OK\r\n", testing::StartsWith("-LOADING")));
}

TEST_P(CrossShard, AFrozenExecutorNeitherKeepsItsLocksNorRunsTwice) {
    for (uint64_t steps = 1; steps <= 5; ++steps) {
        SCOPED_TRACE(steps);
        const Connection client = begin_move(steps);
        cluster_.freeze(0);
        EXPECT_EQ(lengths(), steps < 3 ? "10" : "01");
        cluster_.thaw(0);
        expect_outcome(read(client));
        settle();
        EXPECT_EQ(lengths(), "01");
    }
}

TEST_P(CrossShard, ALockIsRecoveredWhileAHandoverWaits) {
    do_without_backing();  // with it, a handover needs only a majority
    x_ = std::ranges::min(keys_of({1, 2, 4}, 20), {}, key_slot);
    y_ = std::ranges::max(keys_of({2, 4, 3}, 20), {}, key_slot);
    move_ = fmt::format("LMOVE {} {} LEFT LEFT", x_, y_);
    const ShardId shard = shard_of(key_slot(y_));
    cluster_.crash(2);
    ASSERT_TRUE(cluster_.start(2));
    for (int i = 0; i < 50'000 && !core(2).settled(shard); ++i) cluster_.run_for(100);
    cluster_.crash(3);
    cluster_.run_for(kS);
    // Machine 4 hands the shard over, and machine 2 waits for machine 3. Each forwards to the other.
    const NodeId claimant = cluster_.machine(2).id;
    ASSERT_TRUE(run_until(2 * kS, [&] { return core(4).topology()->peer(claimant)->ceded.test(shard); }));
    ASSERT_EQ(ask(0, "RPUSH " + x_ + " job"), ":1\r\n");
    send_move(2);
    cluster_.crash(0);
    EXPECT_EQ(lengths(), "10");
    EXPECT_FALSE(core(2).taken(shard));  // the handover still waits
}

TEST_P(CrossShard, AnExecutorThatReceivesNothingGetsNoFurtherLocks) {
    ask(0, "RPUSH " + x_ + " job");
    for (unsigned other = 1; other < 5; ++other) cluster_.net.cut(other, 0, true);
    cluster_.run_for(kS);  // the others suspect it by now
    const Connection mover = connect(0), writer = connect(4);
    write(mover, {move_});
    for (int length = 1; length <= 5; ++length) {
        cluster_.run_for(20 * kMs);
        write(writer, {"RPUSH " + y_ + " other"});
        ASSERT_EQ(read(writer, 50 * kMs), fmt::format(":{}\r\n", length));
    }
    cluster_.net.heal();
    EXPECT_EQ(read(mover), bulk("job"));
    EXPECT_EQ(lengths(), "06");
}

TEST_P(CrossShard, OnlyALeaderlessLockLapsesAndALateChangeKeepsLaterWrites) {
    begin_move(3);
    cluster_.crash(0);
    cluster_.run_for(50 * kMs);
    cluster_.crash(1);
    cluster_.crash(3);
    const Connection client = connect(4);
    write(client, {"RPUSH " + y_ + " later"});
    const std::string reply = read(client, 20 * kS);
    EXPECT_TRUE(reply.starts_with(is_linearizable() ? "-TRYAGAIN" : ":1")) << reply;
    for (const unsigned machine : {0U, 1U, 3U}) ASSERT_TRUE(cluster_.start(machine));
    settle();
    EXPECT_EQ(lengths(), is_linearizable() ? "01" : "02");
}

TEST_P(CrossShard, LocksAreHiddenAndHoldBackWritesAndFlushes) {
    const Connection client = begin_move(2);
    cluster_.freeze(0);
    EXPECT_EQ(core(2).cells[shard_of(key_slot(y_))].by_db.keys(0), 0);
    const Connection writer = connect(2), script = connect(2);
    write(writer, {"RPUSH " + y_ + " other"});
    write(script, {fmt::format("EVAL \"return redis.call('EXISTS', '{0}')\" 1 {0}{{{0}}}", y_)});
    cluster_.run_for(50 * kMs);
    EXPECT_EQ(*writer.received + *script.received, "");
    cluster_.thaw(0);
    EXPECT_EQ(read(client), bulk("job"));
    EXPECT_EQ(read(writer), ":2\r\n");
    EXPECT_EQ(read(script), ":1\r\n");

    begin_move(3);
    EXPECT_EQ(ask(2, "FLUSHALL"), "+OK\r\n");
    EXPECT_EQ(lengths(), "00");
}

TEST_P(CrossShard, AReadOfBothKeysNeverSeesHalfAMove) {
    const Connection reader = connect(4), mover = connect(0);
    for (int64_t delay_us = 0; delay_us < 4000; delay_us += 200) {
        ask(mover, {"DEL " + y_, "RPUSH " + x_ + " job"});
        ask(reader, {"MULTI", "LLEN " + x_, "LLEN " + y_});
        write(mover, {move_});
        cluster_.run_for(delay_us);
        EXPECT_THAT(ask(reader, {"EXEC"}), testing::AnyOf("*2\r\n:1\r\n:0\r\n", "*2\r\n:0\r\n:1\r\n"))
            << delay_us;
        ASSERT_EQ(read(mover), bulk("job"));
    }
}

TEST_P(CrossShard, TheNextCoordinatorKnowsTheLockOfACommittedMove) {
    begin_move(3);
    cluster_.freeze(0);
    cluster_.crash(2);
    EXPECT_EQ(ask(4, "LLEN " + y_), ":1\r\n");
}

TEST_P(CrossShard, OfTwoScriptsThatReadEachOthersKeyOnlyOneWrites) {
    const auto set_unless = [](const std::string& key, const std::string& other) {
        return fmt::format(
            "EVAL \"if redis.call('EXISTS', '{}') == 1 then return 0 end return redis.call('INCR', '{}')\" 2 "
            "{} {}",
            other, key, key, other);
    };
    const Connection first = connect(0), second = connect(4);
    for (int64_t delay_us = 0; delay_us < 2000; delay_us += 250) {
        ask(first, {"DEL " + x_, "DEL " + y_});
        write(first, {set_unless(x_, y_)});
        cluster_.run_for(delay_us);
        write(second, {set_unless(y_, x_)});
        EXPECT_THAT(read(first) + read(second), testing::AnyOf(":0\r\n:1\r\n", ":1\r\n:0\r\n")) << delay_us;
    }
}

TEST_P(CrossShard, AnOldRecordBringsNoDeletedKeyBack) {
    const Connection client = begin_move(3);
    cluster_.crash(1);
    expect_outcome(read(client));
    ASSERT_EQ(ask(4, "DEL " + y_), ":1\r\n");
    ASSERT_TRUE(cluster_.start(1));
    settle();
    EXPECT_EQ(lengths(), "00");
}

TEST_P(CrossShard, AnApplyPassesACommandThatWaitsForItsLock) {
    const Connection client = begin_move(2);
    const Connection reader = connect(0);
    write(reader, {"LLEN " + y_});
    EXPECT_EQ(read(client, 50 * kMs), bulk("job"));
    EXPECT_EQ(read(reader, 50 * kMs), ":1\r\n");
}

TEST_P(CrossShard, ACommittedChangeIsAppliedAboveMaxmemory) {
    const Connection client = begin_move(2);
    cluster_.freeze(0);
    write(connect(2), {"CONFIG SET maxmemory-policy noeviction maxmemory 1"});
    cluster_.run_for(150 * kMs);
    cluster_.thaw(0);
    EXPECT_EQ(read(client), bulk("job"));
    EXPECT_EQ(lengths(), "01");
    EXPECT_THAT(ask(2, "RPUSH " + y_ + " more"), testing::StartsWith("-OOM"));
}

TEST_P(CrossShard, ABlockingPopMissesNoPush) {
    const Connection consumer = connect(0), producer = connect(2);
    for (int64_t delay_us = 0; delay_us < 3000; delay_us += 100) {
        write(consumer, {fmt::format("BRPOP {} {} 0", x_, y_)});
        cluster_.run_for(delay_us);
        write(producer, {"RPUSH " + y_ + " job"});
        ASSERT_EQ(read(consumer, 500 * kMs), "*2\r\n" + bulk(y_) + bulk("job")) << delay_us;
    }
}

TEST_P(CrossShard, OnlyALinearizablePipelineKeepsItsOrderAcrossShards) {
    const Connection client = connect(0);
    cluster_.freeze(1);
    write(client, {"SET " + x_ + " 1", "SET " + y_ + " 1"});
    cluster_.run_for(20 * kMs);
    EXPECT_EQ(ask(2, "EXISTS " + y_), is_linearizable() ? ":0\r\n" : ":1\r\n");
    cluster_.thaw(1);
    EXPECT_EQ(read(client), "+OK\r\n+OK\r\n");
}

TEST_P(CrossShard, ALevelSwitchWaitsForATransaction) {
    const Connection client = begin_move(2);
    EXPECT_EQ(
        ask(3, is_linearizable() ? "TORC.RING LINEARIZABLE REMOVE key" : "TORC.RING LINEARIZABLE ADD key"),
        "+OK\r\n");
    EXPECT_EQ(read(client), bulk("job"));
    settle();
    EXPECT_EQ(ask(0, fmt::format("RENAME {} {}", y_, x_)), "+OK\r\n");
    EXPECT_EQ(lengths(), "10");
}

INSTANTIATE_TEST_SUITE_P(Leaderless, CrossShard, testing::Values(false));
INSTANTIATE_TEST_SUITE_P(Linearizable, CrossShard, testing::Values(true));

/// Only a linearizable lock outlasts the failure of its primary shard.
using LastingLock = CrossShard;

TEST_P(LastingLock, TwoBriefFailuresOfAWaitingTransactionAreNoOutage) {
    const std::string other = std::ranges::min(keys_of({2, 4}, 20), {}, key_slot);
    begin_move(3);
    cluster_.freeze(0);
    cluster_.run_for(20 * kMs);  // a majority logs the commit
    for (const unsigned machine : {0U, 1U, 3U}) cluster_.crash(machine);
    const Connection client = connect(4);
    write(client, {fmt::format("LMOVE {} {} LEFT LEFT", y_, other)});
    for (const int64_t wait_us : {kS, 9 * kS}) {
        cluster_.run_for(wait_us);
        cluster_.freeze(4);
        cluster_.run_for(5 * kS / 2);  // longer than a step may take
        cluster_.thaw(4);
    }
    for (const unsigned machine : {0U, 1U, 3U}) ASSERT_TRUE(cluster_.start(machine));
    EXPECT_EQ(read(client, 15 * kS), bulk("job"));
}

INSTANTIATE_TEST_SUITE_P(Linearizable, LastingLock, testing::Values(true));

using KilledCoordinator = CrossShard;

TEST_P(KilledCoordinator, HoldsNoStepUntilItIsSuspected) {
    ASSERT_EQ(ask(0, "RPUSH " + x_ + " job"), ":1\r\n");
    cluster_.crash(2);
    cluster_.run_for(20 * kMs);
    EXPECT_EQ(ask(0, move_), bulk("job"));
    EXPECT_EQ(core(0).topology()->peer(cluster_.machine(2).id)->liveness, Liveness::alive);
}

INSTANTIATE_TEST_SUITE_P(Linearizable, KilledCoordinator, testing::Values(true));

class GrownRing : public LeaderClientsFixture {
  protected:
    GrownRing() : LeaderClientsFixture({.threads = 2, .directives = {"--cluster-coordinators", "one"}}, 4) {}
};

TEST_F(GrownRing, OnlyOneHalfHandsOutAJob) {
    ASSERT_EQ(ask(0, "TORC.RING COORDINATORS AUTO"), "+OK\r\n");
    ASSERT_TRUE(run_until(60 * kS, [&] { return !ring(0).has_spares() && !ring(0).move; }));
    cluster_.run_for(10 * kS);
    const std::string queue = keys_of({0, 1, 2}, 1).front();
    ASSERT_EQ(ask(0, "RPUSH " + queue + " job"), ":1\r\n");
    for (const unsigned one : {0U, 1U}) {
        for (const unsigned other : {2U, 3U}) {
            cluster_.net.cut(one, other, true);
            cluster_.net.cut(other, one, true);
        }
    }
    cluster_.run_for(15 * kS);
    EXPECT_THAT(ask(2, "LPOP " + queue), testing::StartsWith("-NOREPLICAS"));
    EXPECT_EQ(ask(0, "LPOP " + queue), bulk("job"));
}

TEST_F(GrownRing, AStreamsReaderKeepsItsPlaceWhenTransactionsEnd) {
    ASSERT_EQ(ask(0, "TORC.RING COORDINATORS AUTO"), "+OK\r\n");
    ASSERT_TRUE(run_until(60 * kS, [&] { return !ring(0).has_spares() && !ring(0).move; }));
    const Connection reader = connect(3);
    write(reader, {"XREAD BLOCK 0 STREAMS a b $ $"});
    ASSERT_EQ(ask(3, "TORC.DRAIN"), "+OK\r\n");
    ASSERT_TRUE(run_until(60 * kS, [&] { return ring(3).members.size() == 3; }));
    // The reader now waits for the switch to one coordinator.
    ASSERT_EQ(ask(0, "XADD a 7-7 f v"), bulk("7-7"));
    EXPECT_THAT(read(reader), testing::HasSubstr("7-7"));
}

TEST_F(GrownRing, AScriptWithoutKeysWaitsForOneLeaderWhenTheRingHasShrunk) {
    ASSERT_EQ(ask(0, "TORC.RING LINEARIZABLE ADD \"\""), "+OK\r\n");
    ASSERT_EQ(ask(0, "TORC.RING COORDINATORS AUTO"), "+OK\r\n");
    ASSERT_TRUE(run_until(60 * kS, [&] { return !ring(0).has_spares() && !ring(0).move; }));
    ASSERT_EQ(ask(3, "TORC.DRAIN"), "+OK\r\n");
    ASSERT_TRUE(run_until(60 * kS, [&] { return ring(1).members.size() == 3; }));
    EXPECT_EQ(ask(1, "EVAL \"redis.call('INCR', 'a') return redis.call('INCR', 'b')\" 0"), ":1\r\n");
}

}  // namespace
}  // namespace torc
