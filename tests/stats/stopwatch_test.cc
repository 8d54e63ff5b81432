#include "stats/stopwatch.h"

#include <gtest/gtest.h>

#include "base/time.h"

namespace torc {
namespace {

TEST(Stopwatch, AdvancesAndNeverGoesBack) {
    const uint64_t first = Stopwatch::ticks();
    uint64_t last = first;
    for (const int64_t end_ns = system_clock().monotonic_ns() + 100'000;
         system_clock().monotonic_ns() < end_ns;) {
        const uint64_t now = Stopwatch::ticks();
        ASSERT_GE(now, last);
        last = now;
    }
    EXPECT_GT(Stopwatch::to_ns(Stopwatch::ticks() - first), 0U);
}

}  // namespace
}  // namespace torc
