#include "base/memory/automatic_limit.h"

#include <gtest/gtest.h>

namespace torc {
namespace {

TEST(AutomaticLimit, BeginsNearTheLimitAndThenStays) {
    constexpr uint64_t kRam = uint64_t{16} << 30;
    AutomaticLimit limit;
    EXPECT_FALSE(limit.update({kRam, std::nullopt, kRam / 8}));
    EXPECT_EQ(limit.bytes(), 0U);
    EXPECT_TRUE(limit.update({kRam, std::nullopt, kRam / 3}));
    EXPECT_FALSE(limit.update({kRam - kRam / 100, std::nullopt, 0}));
    EXPECT_EQ(limit.bytes() * 100 / kRam, 71U);
}

TEST(AutomaticLimit, TheTighterLimitCountsAndNeverGivesZero) {
    AutomaticLimit limit;
    EXPECT_TRUE(limit.update({1U << 30, 230U << 20, 0}));
    EXPECT_EQ(limit.bytes(), 80U << 20);
    EXPECT_TRUE(limit.update({1U << 20, 230U << 20, 0}));
    EXPECT_EQ(limit.bytes(), 8U << 20);
}

}  // namespace
}  // namespace torc
