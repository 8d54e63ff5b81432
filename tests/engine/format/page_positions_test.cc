#include "engine/format/page_positions.h"

#include <gtest/gtest.h>

namespace torc {
namespace {

TEST(PagePositions, KeepsPagesApartThatDifferInAnyPartOfTheirName) {
    const std::vector<PageId> pages = {
        {pages_of(0), 5, PageName(7, 0)},  {pages_of(0), 5, PageName(7, 15)},
        {pages_of(0), 5, PageName(7, 16)}, {pages_of(0), 5, PageName(7, UINT32_MAX)},
        {pages_of(0), 5, PageName(8, 0)},  {pages_of(0), 6, PageName(7, 0)},
        {pages_of(1), 5, PageName(7, 0)},
    };
    PagePositions positions;
    for (uint32_t i = 0; i < pages.size(); ++i) {
        EXPECT_EQ(positions.find(pages[i]), PagePositions::kNone);
        EXPECT_EQ(positions[pages[i]], PagePositions::kNone);
        positions[pages[i]] = i;
    }
    for (uint32_t i = 0; i < pages.size(); ++i) EXPECT_EQ(positions.find(pages[i]), i);
    positions.clear();
    EXPECT_EQ(positions.find(pages[0]), PagePositions::kNone);
}

}  // namespace
}  // namespace torc
