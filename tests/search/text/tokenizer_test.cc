#include "search/text/tokenizer.h"

#include <gtest/gtest.h>

#include "search/text/letter_case.h"
#include "search/text/tag_splitter.h"

namespace torc {
namespace {
namespace tokenizer_test_cc {

std::string words_of(std::string_view text) {
    std::string words;
    for (WordTokenizer tokenizer(text); tokenizer.next();)
        words.append("<").append(tokenizer.word()).append(">");
    return words;
}

std::string tags_of(std::string_view value, char separator) {
    std::string tags;
    for (TagSplitter splitter(value, separator); splitter.next();)
        tags.append("<").append(splitter.tag()).append(">");
    return tags;
}

TEST(WordTokenizer, SplitsAtPunctuationAndWhiteSpace) {
    for (const char separator : std::string_view(",.<>{}[]\"':;!@#$%^&*()-+=~/?|` \t\r\n"))
        EXPECT_EQ(words_of(std::string("a") + separator + "b"), "<a><b>") << separator;
    EXPECT_EQ(words_of("  snake_case, 3.14!"), "<snake_case><3><14>");
    EXPECT_EQ(words_of(" ,. "), "");
    EXPECT_EQ(words_of(""), "");
}

TEST(WordTokenizer, BackslashJoinsWords) {
    EXPECT_EQ(words_of(R"(E\-Mail a\ b c\\ d\e f\)"), R"(<e-mail><a b><c\><de><f>)");
    EXPECT_EQ(words_of(R"(a \)"), "<a>");
}

TEST(WordTokenizer, FoldsUnicodeAndKeepsMalformedBytes) {
    EXPECT_EQ(words_of("ÄPFEL Straße ПРИВЕТ 中文"), "<äpfel><straße><привет><中文>");
    EXPECT_EQ(words_of("A\xff\xc3 \xe2\x82"), "<a\xff\xc3><\xe2\x82>");
    EXPECT_EQ(folded_text("Ⱥ"), "ⱥ");  // It grows by a byte.
}

TEST(WordTokenizer, QueriesEscapeOnlyPunctuationAndWhiteSpace) {
    std::string word;
    append_unescaped_word(word, R"(a\-b\ c\\d\e\)");
    EXPECT_EQ(word, R"(a-b c\d\e\)");
}

TEST(TagSplitter, SplitsAndTrims) {
    EXPECT_EQ(tags_of(" New York ,b;c,,\t", ','), "<New York><b;c><><>");
    EXPECT_EQ(tags_of("", ','), "<>");
    EXPECT_EQ(tags_of(" a,b ", '\0'), "< a,b >");
}

}  // namespace tokenizer_test_cc
}  // namespace
}  // namespace torc
