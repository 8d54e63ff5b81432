#include "control/clock_file.h"

#include <gtest/gtest.h>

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

}  // namespace
}  // namespace torc
