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

}  // namespace
}  // namespace torc
