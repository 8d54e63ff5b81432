#include "base/text/readable.h"

#include <gtest/gtest.h>

namespace torc {
namespace {

using namespace std::string_literals;

TEST(Readable, TextStaysText) {
    EXPECT_EQ(readable("user:1 <b>&\"' é 漢 🙂"), "user:1 <b>&\"' é 漢 🙂");
}

TEST(Readable, WhatIsNoTextIsWrittenOut) {
    EXPECT_EQ(readable("a\0\n\x1b[1m\x7f"s), "a\\x00\\x0a\\x1b[1m\\x7f");
    EXPECT_EQ(readable("\xff\xc3"), "\\xff\\xc3");                    // a character cut short
    EXPECT_EQ(readable("\xc0\xaf"), "\\xc0\\xaf");                    // "/" in two bytes
    EXPECT_EQ(readable("\xed\xa0\x80"), "\\xed\\xa0\\x80");           // half a surrogate pair
    EXPECT_EQ(readable("\xf4\x90\x80\x80"), "\\xf4\\x90\\x80\\x80");  // beyond Unicode
}

TEST(Readable, CharactersThatTurnTextAroundAreShown) {
    EXPECT_EQ(readable("a\u202etxt.exe"), "a\\u{202e}txt.exe");
    EXPECT_EQ(readable("a\u200bb"), "a\\u{200b}b");
}

}  // namespace
}  // namespace torc
