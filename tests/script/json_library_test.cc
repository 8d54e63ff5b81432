// redis-tests/cases/script.txt compares many more texts and errors with Redis'.
#include "tests/script/interpreter_fixture.h"

namespace torc {
namespace {

using JsonLibraryTest = InterpreterTest;
using testing::HasSubstr;

TEST_F(JsonLibraryTest, DecodesWhatItEncodes) {
    for (const char* text :
         {R"([1,-2.5,1e+20,true,false,null,{}])", R"({"a":[{"b":"\"\\\/\n\u0000\u007f"}]})"})
        EXPECT_EQ(text_of("return cjson.encode(cjson.decode(ARGV[1]))", {text}), text);
    EXPECT_EQ(text_of("return cjson.decode(ARGV[1])", {R"("\u0041\u00e9\u20ac\ud83d\ude00")"}), "Aé€😀");
    EXPECT_EQ(run("local s = ('ab\\n'):rep(1e5) return cjson.decode(cjson.encode({s, 'x\\n', s}))[3] == s"),
              ":1\r\n");
}

TEST_F(JsonLibraryTest, KeysBeyondAnIntMakeAnObject) {
    EXPECT_EQ(text_of("return cjson.encode({[2^31] = 1})"), R"({"2147483648":1})");
    EXPECT_THAT(run("return cjson.encode({[2^31 - 1] = 1})"), HasSubstr("excessively sparse array"));
}

TEST_F(JsonLibraryTest, AnErrorNamesWhatWasFoundAndWhere) {
    const auto error_of = [&](std::string_view text) {
        return text_of("return select(2, pcall(cjson.decode, ARGV[1]))", {text});
    };
    EXPECT_EQ(error_of("[1 2]"), "Expected comma or array end but found T_NUMBER at character 4");
    EXPECT_EQ(error_of(R"({"a" "\x"})"), "Expected colon but found invalid escape code at character 7");
    EXPECT_EQ(error_of(R"("\ud83d")"), "Expected value but found invalid unicode escape code at character 2");
}

TEST_F(JsonLibraryTest, EveryPrefixOfATextIsRefused) {
    const std::string text = R"({"a\ud83d\ude00\n": [true, -1.5e3, null, {"b": false}]})";
    for (size_t size = 0; size < text.size(); ++size)
        EXPECT_THAT(run("return cjson.decode(ARGV[1])", {}, {text.substr(0, size)}), HasSubstr("Expected"))
            << size;
}

TEST_F(JsonLibraryTest, NestingIsBoundedWhateverTheOptionsSay) {
    EXPECT_THAT(
        run("local c = cjson.new() c.encode_max_depth(2^31 - 1) local t = {} t[1] = t return c.encode(t)"),
        HasSubstr("excessive nesting"));
    EXPECT_THAT(run("local c = cjson.new() c.decode_max_depth(2^31 - 1) return c.decode(('['):rep(1e6))"),
                HasSubstr("too many nested data structures"));
}

}  // namespace
}  // namespace torc
