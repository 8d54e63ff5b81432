#include "node/peers/lease_clock.h"

#include <gtest/gtest.h>

#include "sim/sim_clock.h"

namespace torc {
namespace {

TEST(LeaseClock, AStepOfTheWallClockInEitherDirectionMayHideAPause) {
    SimClock machine;
    const NodeClock node(machine);
    LeaseClock clock(node);
    clock.read();
    for (const int64_t step_us : {3'000'000, -3'000'000}) {
        machine.advance_ms(100);
        EXPECT_FALSE(clock.read().was_paused);
        machine.jump_wall_us(step_us);
        EXPECT_TRUE(clock.read().was_paused) << step_us;
    }
}

}  // namespace
}  // namespace torc
