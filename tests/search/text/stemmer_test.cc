#include "search/text/stemmer.h"

#include <gtest/gtest.h>

#include <thread>

namespace torc {
namespace {

TEST(Stemmer, StemsByLanguage) {
    EXPECT_EQ(stem_of("running", "english"), "run");
    EXPECT_EQ(stem_of("häuser", "german"), "haus");
    EXPECT_EQ(stem_of("studies", "english"), "studi");
    EXPECT_EQ(stem_of("книги", "russian"), "книг");
    EXPECT_TRUE(has_stemmer("arabic") && has_stemmer("yiddish"));
    EXPECT_FALSE(has_stemmer("chinese") || has_stemmer("porter") || has_stemmer(""));
}

TEST(Stemmer, LeavesOddWordsAlone) {
    const std::string long_word = std::string(kMaxStemmedBytes, 'a') + "running";
    EXPECT_EQ(stem_of(long_word, "english"), long_word);
    EXPECT_EQ(stem_of("\xffrunning", "english"), "\xffrunning");
    EXPECT_EQ(stem_of("running", "klingon"), "running");
}

TEST(Stemmer, EachThreadHasItsOwn) {
    const std::string_view stem = stem_of("running", "english");
    std::thread([] { EXPECT_EQ(stem_of("walked", "english"), "walk"); }).join();
    EXPECT_EQ(stem, "run");
}

}  // namespace
}  // namespace torc
