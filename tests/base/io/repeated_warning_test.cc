#include "base/io/repeated_warning.h"

#include <gtest/gtest.h>

#include "sim/sim_clock.h"

namespace torc {
namespace {

TEST(RepeatedWarning, IsSaidOnceThenOnceAMinute) {
    SimClock clock;
    RepeatedWarning warning(clock);
    int said = 0;
    for (int second = 0; second < 180; ++second) {
        said += warning.say("the disk is full") ? 1 : 0;
        clock.advance_ms(1000);
    }
    EXPECT_EQ(said, 3);
}

TEST(RepeatedWarning, AnEndInBetweenDoesNotMakeItChatty) {
    SimClock clock;
    RepeatedWarning warning(clock);
    EXPECT_TRUE(warning.say("the disk is full"));
    warning.over("there is room");
    clock.advance_ms(500);
    EXPECT_FALSE(warning.say("the disk is full"));
    clock.advance_ms(60'000);
    EXPECT_TRUE(warning.say("the disk is full"));
}

}  // namespace
}  // namespace torc
