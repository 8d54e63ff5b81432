#include "types/json/json_parser.h"

#include <gtest/gtest.h>

#include <string>

#include "base/random/rng.h"
#include "types/json/json_number.h"

namespace torc {
namespace {
namespace json_parser_test {

std::string canonical(std::string_view input) {
    std::string out;
    const auto read = append_canonical_json(out, input);
    return read ? out : "error: " + read.error().message;
}

TEST(JsonParser, DropsWhiteSpaceOutsideStrings) {
    EXPECT_EQ(canonical(" {\n\t\"a b\" : [ 1 , true , null , { } , [ ] ] \r} "),
              R"({"a b":[1,true,null,{},[]]})");
}

TEST(JsonParser, GivesEachStringOneSpelling) {
    EXPECT_EQ(canonical(R"("\u0041\/\u00e9\u2B50\ud83d\ude00")"), "\"A/é⭐😀\"");
    EXPECT_EQ(canonical(R"("\u000a\u0022\u005C\u001F\u0000\b\f\r\t")"), R"("\n\"\\\u001f\u0000\b\f\r\t")");
    std::string scratch;
    EXPECT_EQ(json_unescaped(R"(a\n\"\\\u001fz)", scratch), "a\n\"\\\x1fz");
}

TEST(JsonParser, PrintsNumbersAsRedisDoes) {
    EXPECT_EQ(
        canonical(
            "[0,-0,-0.0,1.0,1.50,1e2,1E+15,1e16,1.5e300,0.00001,0.000001,1e-999,0.1234567890123456789]"),
        "[0,-0.0,-0.0,1.0,1.5,100.0,1000000000000000.0,1e16,1.5e300,0.00001,1e-6,0.0,0.12345678901234568]");
    EXPECT_EQ(
        canonical("[-9223372036854775808,18446744073709551615,-9223372036854775809,18446744073709551616]"),
        "[-9223372036854775808,18446744073709551615,-9.223372036854776e18,1.8446744073709552e19]");
}

TEST(JsonParser, AFractionThatIsCopiedIsTheOneThatWouldBePrinted) {
    Rng rng(1);
    for (int i = 0; i < 3000; ++i) {
        const std::string text = std::to_string(rng.next() >> (20 + rng.below(44))) + "." +
                                 std::string(rng.below(7), '0') +
                                 std::to_string(rng.next() >> (20 + rng.below(44)));
        std::string printed;
        append_json_double(printed, read_json_number(text).real);
        ASSERT_EQ(canonical(text), printed) << text;
    }
}

TEST(JsonParser, ARepeatedNameKeepsItsFirstPlaceAndLastValue) {
    EXPECT_EQ(canonical(R"([{"a":1, "b":{"x":1,"x":2}, "\u0061":[3]}, 4])"), R"([{"a":[3],"b":{"x":2}},4])");
    std::string members;
    for (int i = 1; i < 100; ++i) members += ",\"" + std::to_string(i) + "\":0";
    EXPECT_EQ(canonical("{\"0\":0" + members + ",\"0\":1}"), "{\"0\":1" + members + "}");
}

TEST(JsonParser, RefusesWhatIsNoJson) {
    for (const std::string_view input : {"",
                                         " ",
                                         "{",
                                         "[1,]",
                                         "[1 2]",
                                         "{\"a\"}",
                                         "{\"a\":}",
                                         "{a:1}",
                                         "{\"a\":1,}",
                                         "01",
                                         "1.",
                                         ".5",
                                         "+1",
                                         "-",
                                         "1e",
                                         "1e999",
                                         "NaN",
                                         "tru",
                                         "truex",
                                         "'a'",
                                         "\"a",
                                         "\"\\x\"",
                                         "\"\\u12\"",
                                         "\"\\u+123\"",
                                         "\"\\ud800\"",
                                         "\"\\udc00\"",
                                         "\"\\ud800\\u0041\"",
                                         "\"\n\"",
                                         "\"\x80\"",
                                         "\"\xc0\x80\"",
                                         "\"\xed\xa0\x80\"",
                                         "\"\xf4\x90\x80\x80\"",
                                         "\"long enough\xe2\x82\"",
                                         "\"\\",
                                         "[]]"})
        EXPECT_TRUE(canonical(input).starts_with("error: ")) << input;
    EXPECT_EQ(canonical("[1,\n  x]"), "error: expected value at line 2 column 3");
}

TEST(JsonParser, LimitsNesting) {
    const auto nested = [](size_t depth) { return std::string(depth, '[') + std::string(depth, ']'); };
    EXPECT_EQ(canonical(nested(127)), nested(127));
    EXPECT_EQ(canonical(nested(128)), "error: recursion limit exceeded at line 1 column 128");
}

TEST(JsonText, SpacingLeavesStringsAndEmptyContainersAlone) {
    EXPECT_EQ(spaced_json(R"({"a:,[":[1,{}],"b":[]})", {"-", "/", "_"}, 100),
              R"({/-"a:,[":_[/--1,/--{}/-],/-"b":_[]/})");
    EXPECT_LT(spaced_json("[[[[1,2,3,4,5,6,7,8,9]]]]", {std::string(100, ' '), "", ""}, 50).size(), 200U);
}

TEST(JsonNumbers, NarrowingTouchesOnlyArraysOfDoubles) {
    EXPECT_EQ(narrow_json_arrays(R"({"[1.23456]":[[1.23456,0.3],[1.23456,1],1.23456,[]]})", kJsonFloat16),
              R"({"[1.23456]":[[1.234,0.3],[1.23456,1],1.23456,[]]})");
    EXPECT_EQ(narrow_json_arrays("[0.10000000149011612,32768.0]", kJsonFloat32), "[0.1,32768.0]");
    EXPECT_EQ(narrow_json_arrays("[0.7,32768.0]", kJsonBrainFloat16), "[0.7,32768.0]");
    EXPECT_THROW(narrow_json_arrays("[70000.0]", kJsonFloat16), JsonError);
}

}  // namespace json_parser_test
}  // namespace
}  // namespace torc
