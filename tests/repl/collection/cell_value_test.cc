#include "repl/collection/cell_value.h"

#include <gtest/gtest.h>

namespace torc {
namespace {

TEST(CellValue, SiblingsStayWithinTheSizeOfARecord) {
    const std::string value(size_t{8} << 20, 'v');
    Cell cell;
    for (uint64_t stamp = 1; stamp <= 600; ++stamp)
        cell.siblings.push_back({{1, 1, stamp}, false, value, {}});
    EXPECT_EQ(drop_lowest_values(cell, 10'000), 200u);
    EXPECT_EQ(cell.siblings.front().dot.stamp, 201u);
    EXPECT_EQ(drop_lowest_values(cell, 10'000), 0u);
    EXPECT_EQ(drop_lowest_values(cell, 100), 300u);
}

TEST(CellValue, BloomFiltersGoOnlyForSizeAndAfterOtherValues) {
    const std::string value(size_t{8} << 20, 'v');
    Cell cell;
    for (uint64_t stamp = 1; stamp <= 600; ++stamp)
        cell.siblings.push_back(
            {{1, 1, stamp}, false, value, {}, stamp <= 590 ? ValueType::bloom : ValueType::string});
    EXPECT_EQ(drop_lowest_values(cell, 100), 200u);
    EXPECT_EQ(cell.siblings.front().dot.stamp, 192u);
    EXPECT_EQ(cell.siblings.back().dot.stamp, 600u);
    EXPECT_EQ(drop_lowest_values(cell, 1), 0u);
}

}  // namespace
}  // namespace torc
