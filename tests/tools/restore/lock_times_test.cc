#include "tools/restore/lock_times.h"

#include <gtest/gtest.h>

#include "tools/restore/moment.h"

namespace torc {
namespace {

constexpr Lsn at_ms(int64_t ms) {
    return lsn_at_end_of(ms);
}

TEST(LockTimes, AnApplyIsDatedByItsLockInTheSameLog) {
    LockTimes times;
    EXPECT_EQ(times.note_change(1, "table", at_ms(10), false), at_ms(10));
    EXPECT_EQ(times.note_change(2, "table", at_ms(11), true), at_ms(11));
    EXPECT_EQ(times.note_change(1, "other", at_ms(12), true), at_ms(12));
    EXPECT_EQ(times.note_change(1, "table", at_ms(20), false), at_ms(10));
    EXPECT_EQ(times.note_change(1, "table", at_ms(30), true), at_ms(10));
    EXPECT_EQ(times.note_change(1, "table", at_ms(40), false), at_ms(40));
    EXPECT_EQ(times.note_change(1, "table", at_ms(60'000), true), at_ms(40));
}

TEST(LockTimes, ALeftoverDoesNotDateLaterTransactions) {
    LockTimes times;
    times.note_change(1, "table", at_ms(10), false);
    times.note_change(1, "table", at_ms(60'000), false);
    EXPECT_EQ(times.note_change(1, "table", at_ms(60'005), false), at_ms(60'000));
}

}  // namespace
}  // namespace torc
