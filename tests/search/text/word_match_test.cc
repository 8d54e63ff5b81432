#include "search/text/word_match.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <numeric>
#include <vector>

namespace torc {
namespace {
namespace word_match_test_cc {

std::vector<std::string> all_words(std::string_view letters, size_t max_size) {
    std::vector<std::string> words = {""};
    for (size_t i = 0; words[i].size() < max_size; ++i)
        for (const char letter : letters) words.push_back(words[i] + letter);
    return words;
}

size_t distance_by_table(std::string_view a, std::string_view b) {
    std::vector<size_t> row(b.size() + 1);
    std::ranges::iota(row, 0);
    for (const char letter : a) {
        size_t diagonal = row[0]++;
        for (size_t j = 1; j < row.size(); ++j)
            diagonal = std::exchange(row[j],
                                     std::min({row[j] + 1, row[j - 1] + 1, diagonal + (letter != b[j - 1])}));
    }
    return row.back();
}

bool matches_by_recursion(std::string_view pattern, std::string_view word) {
    if (pattern.empty()) return word.empty();
    if (pattern[0] == '*')
        return matches_by_recursion(pattern.substr(1), word) ||
               (!word.empty() && matches_by_recursion(pattern, word.substr(1)));
    return !word.empty() && (pattern[0] == '?' || pattern[0] == word[0]) &&
           matches_by_recursion(pattern.substr(1), word.substr(1));
}

TEST(WordMatch, EditsAgreeWithTheFullTable) {
    const std::vector<std::string> words = all_words("ab", 5);
    for (const std::string& a : words)
        for (const std::string& b : words) {
            const size_t distance = distance_by_table(a, b);
            for (unsigned edits = 0; edits <= kMaxWordEdits; ++edits)
                ASSERT_EQ(is_within_edits(a, b, edits), distance <= edits) << a << " " << b << " " << edits;
        }
}

TEST(WordMatch, WildcardsAgreeWithRecursion) {
    const std::vector<std::string> words = all_words("ab", 5);
    for (const std::string& pattern : all_words("ab*?", 4))
        for (const std::string& word : words)
            ASSERT_EQ(matches_wildcard(pattern, word), matches_by_recursion(pattern, word))
                << pattern << " " << word;
}

TEST(WordMatch, CountsCharacters) {
    EXPECT_TRUE(is_within_edits("中文", "中", 1));
    EXPECT_TRUE(is_within_edits("café", "cafe", 1));
    EXPECT_FALSE(is_within_edits("éé", "èè", 1));
    EXPECT_TRUE(matches_wildcard("caf?", "café"));
    EXPECT_FALSE(matches_wildcard("caf??", "café"));
    EXPECT_TRUE(matches_wildcard("??", "\xe2\x82"));
}

TEST(WordMatch, EscapesWildcards) {
    EXPECT_TRUE(matches_wildcard(R"(a\*\?\\)", R"(a*?\)"));
    EXPECT_FALSE(matches_wildcard(R"(a\*)", "ab"));
    EXPECT_FALSE(matches_wildcard(R"(a\?)", "ab"));
}

TEST(WordMatch, ManyStarsDoNotBacktrackExponentially) {
    std::string pattern;
    for (int i = 0; i < 100; ++i) pattern += "*a";
    EXPECT_FALSE(matches_wildcard(pattern + "b", std::string(1000, 'a')));
}

}  // namespace word_match_test_cc
}  // namespace
}  // namespace torc
