#include "node/peers/queue_watch.h"

#include <gtest/gtest.h>

namespace torc {
namespace {

/// Returns the ticks of three seconds at which a queue of constant length counts as slow.
int slow_ticks(size_t queued_bytes, int64_t bytes_per_tick) {
    QueueWatch watch;
    int ticks = 0;
    for (int64_t tick = 0; tick <= 30; ++tick)
        ticks += watch.is_slow(tick * bytes_per_tick, queued_bytes, tick * 100, 500) ? 1 : 0;
    return ticks;
}

TEST(QueueWatch, ALongQueueThatTakesSecondsIsSlow) {
    EXPECT_EQ(slow_ticks(8'000'000, 200'000), 26);
}

TEST(QueueWatch, OneThatIsFastShortOrStalledIsNot) {
    EXPECT_EQ(slow_ticks(8'000'000, 4'000'000), 0);
    EXPECT_EQ(slow_ticks(100'000, 1000), 0);
    EXPECT_EQ(slow_ticks(8'000'000, 0), 0);
}

}  // namespace
}  // namespace torc
