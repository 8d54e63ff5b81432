#include "tools/restore/restore_plan.h"

#include <gtest/gtest.h>

#include "tools/restore/moment.h"

namespace torc {
namespace {

TEST(ReachableMoment, IsTheWantedOneOrTheLastBeforeIt) {
    const std::vector<TimeWindow> windows = {{100, 200}, {500, 600}};
    const auto reached = [&](Lsn wanted) { return reachable_moment(windows, wanted).value_or(0); };
    EXPECT_EQ(reached(lsn_at_end_of(100)), lsn_at_end_of(100));
    EXPECT_EQ(reached(lsn_at_end_of(550) - 7), lsn_at_end_of(550) - 7);
    EXPECT_EQ(reached(lsn_at_end_of(499)), lsn_at_end_of(200));
    EXPECT_EQ(reached(kEndOfLog), lsn_at_end_of(600));
    EXPECT_FALSE(reachable_moment(windows, lsn_at_end_of(99)));
    EXPECT_FALSE(reachable_moment({}, kEndOfLog));
}

}  // namespace
}  // namespace torc
