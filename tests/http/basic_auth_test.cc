#include <gtest/gtest.h>

#include "http/request_parts.h"

namespace torc {
namespace {

TEST(BasicAuth, NameAndPasswordAreRead) {
    const auto given = parse_basic_auth("Basic YWxpY2U6c2VjOnJldA==");
    ASSERT_TRUE(given);
    EXPECT_EQ(given->user, "alice");
    EXPECT_EQ(given->password, "sec:ret");  // only the first colon parts them
}

TEST(BasicAuth, TheSchemeIsReadInAnyCaseAndPaddingMayLack) {
    const auto given = parse_basic_auth("bAsIc   Onc");
    ASSERT_TRUE(given);
    EXPECT_EQ(given->user, "");
    EXPECT_EQ(given->password, "w");
}

TEST(BasicAuth, AnythingElseIsNobody) {
    for (const char* header :
         {"", "Basic", "Basic ", "Bearer YTpi", "Basic YWxpY2U", "Basic YTp!", "Basic YTpiY", "Basic YTpi=Q",
          "Basic YTpi----", "Basic \t\t\t\tYTpi", "Basic YTpi    "})
        EXPECT_FALSE(parse_basic_auth(header)) << header;
}

}  // namespace
}  // namespace torc
