#include "control/clock_file.h"

#include <gtest/gtest.h>

#include "cluster/paxos/cluster_file.h"
#include "cluster/wire/wire.h"
#include "sim/sim_clock.h"
#include "sim/sim_disk.h"

namespace torc {
namespace {

TEST(ClockFile, GivesTheBestEstimateAfterEachKindOfRestart) {
    constexpr int64_t kStepUs = 3'600'000'000;
    SimDisk disk;
    SimClock machine;
    ASSERT_TRUE(disk.make_directory("/data"));
    const auto restored_ms = [&] {
        NodeClock clock(machine);
        ClockFile(disk, clock, "/data").restore();
        return clock.wall_ms();
    };
    const int64_t saved_ms = machine.wall_ms();
    EXPECT_EQ(restored_ms(), saved_ms);
    NodeClock first(machine);
    ClockFile(disk, first, "/data").save_if_due();

    machine.advance_ms(5000);
    machine.jump_wall_us(kStepUs);
    EXPECT_EQ(restored_ms(), saved_ms + 5000);
    disk.power_loss(1);
    EXPECT_EQ(restored_ms(), machine.wall_ms());
    machine.jump_wall_us(-2 * kStepUs);
    EXPECT_EQ(restored_ms(), saved_ms);
    disk.flip_bit("/data/cluster-clock", 20, 1);
    EXPECT_EQ(restored_ms(), machine.wall_ms());
}

class ClockFileAfterReboot : public testing::Test {
  protected:
    static constexpr int64_t kHourUs = 3'600'000'000;

    void SetUp() override {
        ASSERT_TRUE(disk_.make_directory("/data"));
        file_.restore();
        file_.save_if_due();
    }
    /// Returns how far the cluster time has advanced.
    int64_t reboot_after_ms(int64_t ms) {
        const int64_t before_ms = clock_.wall_ms();
        disk_.power_loss(1);
        machine_.advance_ms(ms);
        NodeClock next(machine_);
        ClockFile(disk_, next, "/data").restore();
        return next.wall_ms() - before_ms;
    }

    SimDisk disk_;
    SimClock machine_;
    NodeClock clock_{machine_};
    ClockFile file_{disk_, clock_, "/data"};
};

TEST_F(ClockFileAfterReboot, AnEarlierStepForwardIsNoDowntime) {
    machine_.jump_wall_us(8 * kHourUs);
    file_.save_if_due();
    EXPECT_EQ(reboot_after_ms(5000), 5000);
}

TEST_F(ClockFileAfterReboot, TheCorrectionOfAClockThatWasBehindIsNoDowntime) {
    machine_.jump_wall_us(-kHourUs);
    file_.save_if_due();
    machine_.jump_wall_us(kHourUs);
    EXPECT_EQ(reboot_after_ms(5000), 5000);
}

TEST_F(ClockFileAfterReboot, AFileWithoutTheWallClockIsRead) {
    WireWriter out;
    out.string(disk_.boot_id());
    out.i64(clock_.monotonic_us());
    out.i64(clock_.wall_us());
    ASSERT_TRUE(store_cluster_file(disk_, "/data", "cluster-clock", out.bytes()));
    machine_.jump_wall_us(-kHourUs);
    EXPECT_EQ(reboot_after_ms(5000), 0);
}

}  // namespace
}  // namespace torc
