#include "base/text/split.h"

#include <gtest/gtest.h>

namespace torc {
namespace {

TEST(SplitTest, ASeparatorEndsAPiece) {
    using Pieces = std::vector<std::string_view>;
    EXPECT_EQ(split_at("", ","), Pieces());
    EXPECT_EQ(split_at("a,b", ","), (Pieces{"a", "b"}));
    EXPECT_EQ(split_at(",a,;b,", ",;"), (Pieces{"", "a", "", "b"}));
}

TEST(SplitTest, WordsAreNeverEmpty) {
    EXPECT_EQ(words_in(" a \t b\n"), (std::vector<std::string>{"a", "b"}));
    EXPECT_TRUE(words_in(",,", ",").empty());
}

}  // namespace
}  // namespace torc
