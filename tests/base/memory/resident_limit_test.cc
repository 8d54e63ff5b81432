#include "base/memory/resident_limit.h"

#include <gtest/gtest.h>

#include <algorithm>

namespace torc {
namespace {

/// A process whose heap has gaps within pages, which a pass turns into free pages, which a release gives
/// back.
class ResidentLimitTest : public testing::Test, public Clock {
  protected:
    static constexpr uint64_t kMb = 1 << 20;

    int64_t wall_us() const override { return now_us_; }
    int64_t monotonic_ns() const override { return now_us_ * 1000; }

    uint64_t resident() const { return 12 * kMb + allocated_ + gaps_ + free_; }
    bool defragment_step() {
        now_us_ += 1000;
        if (++steps_ % 100 != 0) return true;
        free_ += gaps_ - fixed_gaps_;
        gaps_ = fixed_gaps_;
        return false;
    }
    void run(int64_t ms, uint64_t maxmemory) {
        for (const int64_t end_us = now_us_ + ms * 1000; now_us_ < end_us;) now_us_ += limit_.step(maxmemory);
    }

    int64_t now_us_ = 1'000'000;
    uint64_t allocated_ = 0, gaps_ = 0, fixed_gaps_ = 0, free_ = 0;
    unsigned steps_ = 0, releases_ = 0;
    ResidentLimit limit_{
        {[this] { return resident(); }, [this] { return AllocatorUse{allocated_, allocated_ + gaps_, 0}; },
         [this](uint64_t) {
             ++releases_;
             now_us_ += 2000;
             free_ = 0;
         },
         [this] { return defragment_step(); }},
        *this};
};

TEST_F(ResidentLimitTest, ModerateWasteIsLeftAlone) {
    allocated_ = 1000 * kMb;
    gaps_ = free_ = 100 * kMb;
    run(60'000, 0);
    run(60'000, 4000 * kMb);
    EXPECT_EQ(steps_ + releases_, 0U);
}

TEST_F(ResidentLimitTest, NearTheBoundItActsAtOnce) {
    allocated_ = 1000 * kMb;
    gaps_ = 200 * kMb;
    free_ = 20 * kMb;
    run(500, 1000 * kMb);
    EXPECT_EQ(resident(), 1012 * kMb);
}

TEST_F(ResidentLimitTest, ReleasesAreFrequentOnlyCloseToTheBound) {
    allocated_ = 82 * kMb;
    run(10'000, 64 * kMb);
    EXPECT_NEAR(releases_, 25, 5);
    allocated_ = 92 * kMb;
    run(10'000, 64 * kMb);
    EXPECT_GT(releases_, 400U);
}

TEST_F(ResidentLimitTest, WithoutALimitOnlyLastingWasteGoesBack) {
    allocated_ = 10 * kMb;
    gaps_ = 280 * kMb;
    run(2000, 0);
    EXPECT_EQ(steps_ + releases_, 0U);
    run(3000, 0);
    EXPECT_EQ(resident(), 22 * kMb);
}

TEST_F(ResidentLimitTest, GapsThatNoPassClosesCostLittleTime) {
    allocated_ = 100 * kMb;
    gaps_ = fixed_gaps_ = 100 * kMb;
    run(100'000, 100 * kMb);
    EXPECT_GT(steps_, 100U);
    EXPECT_LT(steps_, 3000U);  // of a millisecond each
}

}  // namespace
}  // namespace torc
