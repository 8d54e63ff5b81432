#include "types/json/json_regex.h"

#include <gtest/gtest.h>

#include <string>

#include "base/random/rng.h"

namespace torc {
namespace {
namespace json_regex_test {

/// Searches 200 random texts of 1000 letters, with a budget far below their worst case.
void search_many(std::string_view pattern) {
    JsonBudget budget(1'500'000);
    JsonRegex regex(pattern, budget);
    Rng rng(1);
    std::string text(1000, ' ');
    for (int i = 0; i < 200; ++i) {
        for (char& c : text) c = rng.one_in(2) ? 'a' : 'b';
        EXPECT_FALSE(regex.is_found_in(text));
    }
}

TEST(JsonRegex, OnlyAnExpressionThatOverflowsTheCachePaysForItsWorstCase) {
    EXPECT_NO_THROW(search_many(R"(\pL+c)"));
    EXPECT_THROW(search_many("a[ab]{200}c"), JsonError);
}

TEST(JsonRegex, ASearchThatCouldExceedTheBudgetDoesNotStart) {
    JsonBudget budget;
    const std::string text(1'000'000, 'a');
    EXPECT_TRUE(JsonRegex("^a+$", budget).is_found_in(text));
    EXPECT_THROW(JsonRegex("a[ab]{1000}c", budget).is_found_in(text), JsonError);
}

TEST(JsonRegex, HugePatternsAreRefusedAndMalformedOnesMatchNothing) {
    JsonBudget budget;
    std::string repetitions, optional;
    for (int i = 0; i < 9; ++i) optional += "a{0,999}";
    for (int i = 0; i < 257; ++i) repetitions += "ba{2}";
    for (const std::string& pattern :
         {std::string(40'000, 'a'), repetitions, optional, std::string(R"(\pL{1000})")})
        EXPECT_THROW(JsonRegex(pattern, budget), JsonError);
    std::string group = "(";
    for (int i = 0; i < 4000; ++i) group += "a?";
    EXPECT_THROW(JsonRegex(group + "){10}", budget), JsonError);
    EXPECT_TRUE(JsonRegex(R"(^(\w{1,63}\.){1,10}\pL{2,24}$)", budget).is_found_in("www.example.org"));
    EXPECT_FALSE(JsonRegex("(", budget).is_found_in("("));
}

}  // namespace json_regex_test
}  // namespace
}  // namespace torc
