#include "control/peers/disk_reports.h"

#include <gtest/gtest.h>

namespace torc {
namespace {

TEST(DiskReports, AFaultIsRepeatedAndSoIsItsEndUntilTheFaultsReportHasExpired) {
    DiskReports reports;
    EXPECT_FALSE(reports.on_tick(DiskState::healthy, 0));
    EXPECT_EQ(reports.on_tick(DiskState::full, 25), "\3");
    EXPECT_TRUE(reports.take_changed());
    EXPECT_FALSE(reports.on_tick(DiskState::full, 50));
    EXPECT_EQ(reports.on_tick(DiskState::full, 225), "\3");
    EXPECT_FALSE(reports.take_changed());
    EXPECT_EQ(reports.on_tick(DiskState::healthy, 250), std::string(1, '\0'));
    EXPECT_FALSE(reports.on_tick(DiskState::healthy, 275));
    EXPECT_EQ(reports.on_tick(DiskState::healthy, 1000), std::string(1, '\0'));
    EXPECT_FALSE(reports.on_tick(DiskState::healthy, 2225));
}

TEST(DiskReports, AReportExpiresAndAMalformedOneIsIgnored) {
    DiskReports reports;
    for (const char* payload : {"\3", "", "\7", "\xff", "\1\1"}) reports.on_message(7, 1, payload, 0);
    EXPECT_EQ(reports.state_of(7, 1), DiskState::full);
    EXPECT_EQ(reports.state_of(7, 2), DiskState::healthy) << "after a restart";
    EXPECT_TRUE(reports.take_changed());
    (void)reports.on_tick(DiskState::healthy, 2000);
    EXPECT_EQ(reports.state_of(7, 1), DiskState::healthy);
    EXPECT_TRUE(reports.take_changed());
}

}  // namespace
}  // namespace torc
