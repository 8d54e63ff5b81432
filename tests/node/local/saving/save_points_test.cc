#include "node/local/saving/save_points.h"

#include <gtest/gtest.h>

namespace torc {
namespace {

constexpr std::string_view kDefault = "3600 1 300 100 60 10000";

TEST(SavePoints, AnyPointWillDo) {
    EXPECT_FALSE(save_point_reached(kDefault, 60, 10000));  // more than 60 seconds
    EXPECT_TRUE(save_point_reached(kDefault, 61, 10000));
    EXPECT_FALSE(save_point_reached(kDefault, 61, 9999));
    EXPECT_TRUE(save_point_reached(kDefault, 301, 100));
    EXPECT_FALSE(save_point_reached(kDefault, 3600, 1));
    EXPECT_TRUE(save_point_reached(kDefault, 3601, 1));
}

TEST(SavePoints, NothingChangedOrNoPointsMeansNoSave) {
    EXPECT_FALSE(save_point_reached("1 0", 100, 0));
    EXPECT_FALSE(save_point_reached("", 1 << 30, 1 << 30));
}

}  // namespace
}  // namespace torc
