#include "bus/pause_watch.h"

#include <gtest/gtest.h>

namespace torc {
namespace {

constexpr int64_t kNsPerMs = 1'000'000;

TEST(PauseWatch, TheFirstLookIsNoPause) {
    PauseWatch watch;
    EXPECT_EQ(watch.look(1'000'000 * kNsPerMs), 0u);
}

TEST(PauseWatch, CountsAGapBeyondTheLimitOnceAndSaysHowLong) {
    PauseWatch watch;
    watch.look(0);
    EXPECT_EQ(watch.look(100 * kNsPerMs), 0u);
    EXPECT_EQ(watch.look(900 * kNsPerMs), 0u);
    EXPECT_EQ(watch.look(1701 * kNsPerMs), 1u);
    EXPECT_EQ(watch.look(1702 * kNsPerMs), 1u);
    EXPECT_EQ(watch.latest().length_ns, 801 * kNsPerMs);
    EXPECT_EQ(watch.latest().ended_ns, 1701 * kNsPerMs);
}

TEST(PauseWatch, AThreadThatReadTheClockBeforeThePauseLearnsOfItToo) {
    PauseWatch watch;
    watch.look(0);
    EXPECT_EQ(watch.look(900 * kNsPerMs), 1u);
    EXPECT_EQ(watch.look(10 * kNsPerMs), 1u);
    EXPECT_EQ(watch.look(910 * kNsPerMs), 1u);
}

}  // namespace
}  // namespace torc
