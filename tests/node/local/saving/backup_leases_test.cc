#include "node/local/saving/backup_leases.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "sim/sim_clock.h"

namespace torc {
namespace {

TEST(BackupLeasesTest, ALeaseEndsWhenItIsUnusedForItsTime) {
    SimClock clock;
    BackupLeases leases(clock, 1);
    const int64_t used = leases.open(10).value(), abandoned = leases.open(10).value();
    clock.advance_ms(9000);
    ASSERT_TRUE(leases.renew(used, 55));
    EXPECT_EQ(leases.pinned_from(), 0U);
    clock.advance_ms(1000);
    EXPECT_EQ(leases.expire(), 1U);
    EXPECT_THAT(leases.renew(abandoned).error().message, ::testing::StartsWith("NOLEASE"));
    ASSERT_TRUE(leases.renew(used));
    EXPECT_EQ(leases.pinned_from(), 55U);
    ASSERT_TRUE(leases.close(used));
    EXPECT_EQ(leases.pinned_from(), std::nullopt);
}

TEST(BackupLeasesTest, LeasesAreLimitedAndTheirHoldersLearnOfAFullDisk) {
    const SimClock clock;
    BackupLeases leases(clock, 1);
    const int64_t first = leases.open(10).value();
    while (leases.size() < BackupLeases::kMaxLeases) ASSERT_TRUE(leases.open(10));
    EXPECT_FALSE(leases.open(10));
    leases.revoke_all();
    EXPECT_THAT(leases.renew(first).error().message, ::testing::HasSubstr("disk is nearly full"));
    EXPECT_TRUE(leases.open(10));
}

}  // namespace
}  // namespace torc
