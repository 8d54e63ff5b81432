#include "control/peers/own_absence.h"

#include <gtest/gtest.h>

namespace torc {
namespace {

class OwnAbsenceTest : public testing::Test {
  protected:
    OwnAbsenceTest() { tick_for(6000, 5); }
    void tick_for(int64_t ms, size_t live_members) {
        for (const int64_t end_ms = now_ms_ + ms; now_ms_ < end_ms;)
            absence_.on_tick(live_members, 5, now_ms_ += 25);
    }

    OwnAbsence absence_;
    int64_t now_ms_ = 0;
};

TEST_F(OwnAbsenceTest, ASuspicionWithoutAVisibleCauseMayBeRight) {
    EXPECT_FALSE(absence_.explains_suspicion(now_ms_));
}

TEST_F(OwnAbsenceTest, AShortPauseExplainsItForAWhile) {
    now_ms_ += 700;
    EXPECT_TRUE(absence_.explains_suspicion(now_ms_));
    tick_for(1000, 5);
    EXPECT_TRUE(absence_.explains_suspicion(now_ms_));
    tick_for(5000, 5);
    EXPECT_FALSE(absence_.explains_suspicion(now_ms_));
}

TEST_F(OwnAbsenceTest, AnAbsentMinorityExplainsItButAnAbsentMajorityDoesNot) {
    tick_for(1000, 3);
    EXPECT_TRUE(absence_.explains_suspicion(now_ms_));
    tick_for(25, 2);
    tick_for(1000, 5);
    EXPECT_FALSE(absence_.explains_suspicion(now_ms_));
}

}  // namespace
}  // namespace torc
