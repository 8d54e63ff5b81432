#include "import/left_out.h"

#include <gtest/gtest.h>

namespace torc {
namespace {

TEST(LeftOut, CountsAllKeysAndNamesAnIndexAfterManyOfThem) {
    LeftOut left_out;
    for (size_t i = 0; i < LeftOut::kMaxNamed + 5; ++i)
        EXPECT_TRUE(left_out.add(LeftOutItem::unsupported_command("TS.ADD", std::to_string(i))));
    EXPECT_FALSE(left_out.add(LeftOutItem::unsupported_key("7", "TSDB-TYPE")));
    EXPECT_FALSE(left_out.add_bounded(LeftOutItem::unsupported_key("new", "array")));
    left_out.add(LeftOutItem::refused_index("FT._CREATEIFNX", "books", "ERR FILTER is not supported"));
    EXPECT_EQ(left_out.keys(), LeftOut::kMaxNamed + 5);
    const std::vector<std::string> lines = left_out.lines();
    ASSERT_EQ(lines.size(), LeftOut::kMaxNamed + 2);
    EXPECT_TRUE(lines[LeftOut::kMaxNamed].starts_with("The search index \"books\""));
    EXPECT_TRUE(lines.back().starts_with("5 more"));
}

}  // namespace
}  // namespace torc
