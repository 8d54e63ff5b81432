// Wall clocks that step, under keys of both levels. Keys that begin with "lin:" are linearizable.
#include <fmt/format.h>

#include "engine/archive/chain.h"
#include "node/local/core/node_core.h"
#include "tests/sim/leader_clients_fixture.h"

namespace torc {
namespace {

class ClockSteps : public LeaderClientsFixture {
  protected:
    static constexpr int64_t kHour = 3600 * kS, kYear = kHour * 24 * 365;

    ClockSteps() : LeaderClientsFixture({.anti_entropy_seconds = 60, .threads = 2, .one_coordinator = true}) {
        EXPECT_EQ(ask(0, "TORC.RING LINEARIZABLE ADD lin:"), "+OK\r\n");
        find_roles();
        for (const std::string level : {"lin:", "plain:"})
            EXPECT_EQ(ask(connect(a_), {"SET " + level + "key v EX 1800", "HSET " + level + "hash f v",
                                        "HEXPIRE " + level + "hash 1800 FIELDS 1 f"}),
                      "+OK\r\n:1\r\n*1\r\n:1\r\n");
    }

    NodeClock& clock(unsigned machine) {
        return cluster_.machine(machine).process->node().core().environment.clock;
    }
    void step(const std::vector<unsigned>& machines, int64_t us) {
        for (const unsigned machine : machines) cluster_.jump_clock(machine, us);
    }
    void start(const std::vector<unsigned>& machines) {
        for (const unsigned machine : machines) ASSERT_TRUE(cluster_.start(machine));
        cluster_.run_for(3 * kS);
    }
    void expect_locks_expire(unsigned machine) {
        const std::vector<std::string> lock = {"SET lin:lock v NX PX 500", "SET plain:lock v NX PX 500"};
        const Connection client = connect(machine);
        write(client, lock);
        cluster_.run_for(200 * kMs);  // a command that arrives right after a step is forwarded again
        EXPECT_EQ(read(client), "+OK\r\n+OK\r\n");
        EXPECT_EQ(ask(client, lock), "$-1\r\n$-1\r\n");
        cluster_.run_for(500 * kMs);
        EXPECT_EQ(ask(client, {"EXISTS lin:lock", "EXISTS plain:lock"}), ":0\r\n:0\r\n");
    }
    void expect_all_well(unsigned machine) {
        expect_locks_expire(machine);
        for (const std::string level : {"lin:", "plain:"}) {
            EXPECT_THAT(ask(connect(machine), {"TTL " + level + "key", "HGET " + level + "hash f"}),
                        ::testing::MatchesRegex(":17[0-9][0-9]\r\n.1\r\nv\r\n"));
        }
    }
    void expect_machine_time(unsigned machine) {
        EXPECT_LT(std::abs(clock(machine).offset_us() - clock(machine).machine_offset_us()), 200 * kMs);
    }
};

TEST_F(ClockSteps, ChangeNothingOnAnyNumberOfRunningNodes) {
    for (const std::vector<unsigned>& machines :
         {std::vector{a_}, std::vector{b_}, std::vector{a_, b_, c_}}) {
        for (const int64_t us : {kHour, -kHour, -kYear, kYear}) {
            SCOPED_TRACE(fmt::format("{} machines by {} s", machines.size(), us / kS));
            step(machines, us);
            expect_all_well(b_);
        }
    }
}

TEST_F(ClockSteps, ChangeNothingWhileNodesAreDown) {
    for (const int64_t us : {kHour, -2 * kHour, kHour}) {
        for (const unsigned machine : {a_, b_, c_}) cluster_.crash(machine);
        step({a_, b_, c_}, us);
        start({a_, b_, c_});
        expect_all_well(b_);
    }
    cluster_.power_loss(a_);
    step({a_}, kYear);
    start({a_});
    expect_all_well(a_);
    // All reboot: one clock is ahead, and one is behind.
    for (const unsigned machine : {a_, b_, c_}) cluster_.power_loss(machine);
    step({b_}, -kYear);
    start({a_, b_});
    start({c_});
    expect_all_well(a_);
    expect_machine_time(c_);
}

TEST_F(ClockSteps, ANodeThatRebootsWithItsClockAheadDatesItsLogByTheClusterTime) {
    cluster_.power_loss(b_);
    step({b_}, kHour);
    start({b_});
    const int64_t before_ms = clock(b_).wall_ms();
    expect_locks_expire(b_);
    const int64_t logged_ms = ms_of_lsn(cluster_.machine(b_).process->node().core().store->log().last_lsn());
    EXPECT_GE(logged_ms, before_ms);
    EXPECT_LE(logged_ms, clock(a_).wall_ms() + 200);
}

TEST_F(ClockSteps, AMachineThatWasPausedWithItsMonotonicClockCatchesUp) {
    cluster_.freeze(a_);
    cluster_.run_for(5 * kS);
    cluster_.thaw(a_, true);
    EXPECT_GT(clock(a_).possible_lag_us(), 4 * kS);
    cluster_.run_for(kS);
    EXPECT_EQ(clock(a_).possible_lag_us(), 0);
    for (const unsigned machine : {a_, b_, c_}) expect_machine_time(machine);
}

TEST_F(ClockSteps, AClusterRecoversFromAFarFutureTime) {
    for (const int64_t us : {kYear, -kYear}) {
        step({a_, b_, c_}, us);
        cluster_.run_for(2 * kS);
        ASSERT_EQ(ask(c_, "TORC.RING SYNC-CLOCK"), "+OK\r\n");
        cluster_.run_for(kS);
        for (const unsigned machine : {a_, b_, c_}) expect_machine_time(machine);
        expect_locks_expire(b_);
        cluster_.run_for(kS);  // lets the locks be deleted
    }
    for (const unsigned machine : {a_, b_, c_}) cluster_.crash(machine);
    start({b_, c_});
    EXPECT_LT((*core(b_).groups)[kGroupOfAllShards].time_ms.load(), clock(b_).wall_ms() + 1000);
    expect_locks_expire(b_);
}

/// Default settings.
class WrongClusterTime : public LeaderClientsFixture {
  protected:
    static constexpr int64_t kHour = 3600 * kS;

    WrongClusterTime() : LeaderClientsFixture({.anti_entropy_seconds = 60, .threads = 2}) { b_ = 1, c_ = 2; }

    const NodeClock& clock(unsigned machine) {
        return cluster_.machine(machine).process->node().core().environment.clock;
    }
    /// The cluster time minus the machine's.
    int64_t lead_us(unsigned machine) {
        return clock(machine).offset_us() - clock(machine).machine_offset_us();
    }
    void step_all(int64_t us) {
        for (const unsigned machine : {a_, b_, c_}) cluster_.jump_clock(machine, us);
    }
    void reboot_all(int64_t downtime_us) {
        cluster_.run_for(2 * kS);  // for the logs' sync
        for (const unsigned machine : {a_, b_, c_}) cluster_.power_loss(machine);
        step_all(downtime_us);
        for (const unsigned machine : {a_, b_, c_}) ASSERT_TRUE(cluster_.start(machine));
        cluster_.run_for(3 * kS);
    }
    int64_t ttl_s(const std::string& key) { return std::stoll(ask(b_, "TTL " + key).substr(1)); }
    /// As a client does that computes the time from its own machine's clock.
    void set_to_expire_in_a_minute(const std::string& key) {
        const int64_t at_s = clock(b_).machine().wall_ms() / 1000 + 60;
        EXPECT_EQ(ask(b_, fmt::format("SET {} v EXAT {}", key, at_s)), "+OK\r\n");
    }
};

TEST_F(WrongClusterTime, ARebootTakesOnlyTheDowntimeFromAKey) {
    ASSERT_EQ(ask(b_, "SET old v EX 3600"), "+OK\r\n");
    for (const unsigned machine : {a_, b_, c_}) cluster_.freeze(machine);
    step_all(8 * kHour);
    for (const unsigned machine : {a_, b_, c_}) cluster_.thaw(machine, true);
    cluster_.run_for(2 * kS);
    ASSERT_EQ(ask(b_, "SET new v EX 3600"), "+OK\r\n");
    for (const int64_t left_s : {3000, 2400}) {
        reboot_all(600 * kS);
        for (const char* const key : {"old", "new"}) EXPECT_NEAR(ttl_s(key), left_s - 15, 15) << key;
    }
}

TEST_F(WrongClusterTime, ATimeAheadOfAllClocksIsSetBack) {
    ASSERT_EQ(
        ask(connect(b_), {"SET old v EX 3600", "SET changed 1", "SET deleted v", "SET back v", "DEL back"}),
        "+OK\r\n+OK\r\n+OK\r\n+OK\r\n:1\r\n");
    step_all(-8 * kHour);
    // No command fails while the nodes step at different moments.
    for (int n = 1; n <= 120; ++n) ASSERT_EQ(ask(n % 3, "INCR count"), fmt::format(":{}\r\n", n));
    cluster_.run_for(2 * kS);
    for (const unsigned machine : {a_, b_, c_}) EXPECT_NEAR(lead_us(machine), 0, 200 * kMs);
    set_to_expire_in_a_minute("new");
    EXPECT_NEAR(ttl_s("new"), 59, 2);
    // The earlier versions of these keys have stamps from the future.
    EXPECT_EQ(ask(connect(c_), {"SET changed 2", "DEL deleted", "SET back again", "SET lock v PX 100"}),
              "+OK\r\n:1\r\n+OK\r\n+OK\r\n");
    reboot_all(0);
    step_all(8 * kHour);
    cluster_.run_for(12 * kS);
    EXPECT_EQ(
        ask(connect(a_), {"EXISTS old", "EXISTS new", "GET changed", "GET deleted", "GET back", "GET lock"}),
        ":1\r\n:1\r\n" + bulk("2") + "$-1\r\n" + bulk("again") + "$-1\r\n");
}

TEST_F(WrongClusterTime, AForwardThatIsDelayedAcrossAStepBackDoesNotRunLate) {
    const NodeId first = core(a_).topology()->ring->owners(shard_of(key_slot("k")))[0];
    while (cluster_.machine(a_).id != first) a_ = std::exchange(b_, std::exchange(c_, a_));
    step_all(-kHour);
    cluster_.run_for(9500 * kMs);
    ASSERT_GT(lead_us(b_), kHour - kS);
    cluster_.net.stall(b_, a_, cluster_.events.now_us() + 4 * kS);
    EXPECT_THAT(ask(connect(b_), {"SET k late"}), testing::StartsWith("-INDOUBT"));
    ASSERT_LT(lead_us(a_), kS);
    ASSERT_EQ(ask(a_, "SET k later"), "+OK\r\n");
    cluster_.run_for(4 * kS);
    EXPECT_EQ(ask(c_, "GET k"), bulk("later"));
}

TEST_F(WrongClusterTime, OnlyAllClocksOfAMajoritySetTheTimeBack) {
    for (const unsigned machine : {a_, b_}) cluster_.jump_clock(machine, -kHour);
    cluster_.run_for(13 * kS);
    EXPECT_NEAR(lead_us(a_), kHour, kS) << "one clock is right";
    isolate(a_);
    cluster_.crash(c_);
    cluster_.run_for(20 * kS);
    EXPECT_NEAR(lead_us(a_), kHour, kS) << "the node is alone";
    cluster_.net.heal();
    EXPECT_TRUE(run_until(30 * kS, [this] { return std::max(lead_us(a_), lead_us(b_)) < 200 * kMs; }));
    ASSERT_TRUE(cluster_.start(c_));
    cluster_.run_for(3 * kS);
    EXPECT_NEAR(clock(c_).wall_ms(), clock(a_).wall_ms(), 200);
}

}  // namespace
}  // namespace torc
