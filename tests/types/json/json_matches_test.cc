#include "types/json/json_matches.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace torc {
namespace {
namespace json_matches_test {

using Order = std::vector<JsonMatches::Match>;

JsonMatches matches_in(std::string_view text, std::string_view path) {
    const std::string stored = stored_json(text);
    JsonDocument document(stored);
    return {document, parse_json_path(path)->selectors};
}

TEST(JsonMatches, AreOrderedSoThatNoChangeMovesALaterOne) {
    const JsonMatches matches = matches_in(R"({"b":[[1],2],"a":{"c":3}})", "$..[0,1,0]");
    ASSERT_EQ(matches.size(), 5U);  // [1] 2 [1] 1 1
    EXPECT_EQ(matches.deepest_first(), (Order{3, 4, 0, 1, 2}));
    EXPECT_EQ(matches.outermost(), (Order{1, 0}));
    EXPECT_EQ(matches.location(1), (JsonLocation{{"\"b\"", 0}, {"", 1}}));
    EXPECT_EQ(matches.kind(2), JsonKind::array);
    EXPECT_FALSE(matches.is_nested(2));
    EXPECT_TRUE(matches.is_nested(3));
}

TEST(JsonMatches, ManyBelowALongNameAreRefusedBeforeAnyChange) {
    std::string array = "[0";
    for (int i = 1; i < 2000; ++i) array += ",0";
    const auto below_name = [&](size_t size) {
        return "{\"" + std::string(size, 'n') + "\":" + array + "]}";
    };
    EXPECT_EQ(matches_in(below_name(50'000), "$.*[*]").size(), 2000U);
    EXPECT_THROW(matches_in(below_name(500'000), "$.*[*]"), JsonError);
}

}  // namespace json_matches_test
}  // namespace
}  // namespace torc
