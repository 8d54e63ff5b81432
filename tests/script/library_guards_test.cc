#include "tests/script/interpreter_fixture.h"

namespace torc {
namespace {

using LibraryGuardsTest = InterpreterTest;
using testing::HasSubstr;
using testing::StartsWith;

// CVE-2025-46817
TEST_F(LibraryGuardsTest, UnpackTakesAnyRange) {
    for (const char* range : {"-2^31, 2^31 - 1", "-2, 2^31 - 1", "0, 2^31 - 1", "-2^31, -2"})
        EXPECT_THAT(run(std::string("return unpack({1, 2, 3}, ") + range + ")"),
                    HasSubstr("too many results"));
    EXPECT_EQ(run("return select('#', unpack({1, 2, 3}, 2^31 - 1, 2^31 - 1))"), ":1\r\n");
    EXPECT_EQ(run("return select('#', unpack({1, 2, 3}, 2^31 - 1, -2^31))"), ":0\r\n");
    EXPECT_EQ(run("return {unpack({[-2^31] = 4, 5, 6}, -2^31, -2^31)}"), "*1\r\n:4\r\n");
}

// CVE-2024-31449
TEST_F(LibraryGuardsTest, TohexTakesAnyNumberOfDigits) {
    for (const char* digits : {"-2^31", "'-2147483648'", "2^31", "0 / 0", "-1 / 0"})
        EXPECT_EQ(run(std::string("return #bit.tohex(65535, ") + digits + ")"), ":8\r\n") << digits;
}

// CVE-2014-5461, which Debian has fixed: a vararg function with many parameters gets few arguments.
TEST_F(LibraryGuardsTest, AVarargFunctionGetsRoomForItsParameters) {
    EXPECT_EQ(run(R"(
        local names = {}
        for i = 1, 190 do names[i] = 'p' .. i end
        local f = loadstring('return function(' .. table.concat(names, ',') .. ', ...) local a, b = 1, 2 return a + b end')()
        local sum = 0
        for i = 1, 100 do sum = sum + coroutine.wrap(f)() end
        return sum)"),
              ":300\r\n");
}

// CVE-2025-49844
TEST_F(LibraryGuardsTest, AReaderOfLoadMayCollectGarbage) {
    EXPECT_THAT(run(R"(
        local pieces = {'error(', '"here")'}
        local f = load(function() collectgarbage() return table.remove(pieces, 1) end)
        load(function() collectgarbage() end)()
        collectgarbage()
        f())"),
                StartsWith("-ERR (load):1: here"));
}

// CVE-2025-46819
TEST_F(LibraryGuardsTest, ASourceIsTooShortToOverflowTheLexer) {
    EXPECT_EQ(
        run("local signs = ('='):rep(1e5) return loadstring('return [' .. signs .. '[a]' .. signs .. ']')()"),
        "$1\r\na\r\n");
    constexpr size_t kSize = (size_t{512} << 20) + 1;
    const std::unique_ptr<char, decltype(&std::free)> zeros(static_cast<char*>(std::calloc(kSize, 1)),
                                                            std::free);
    EXPECT_EQ(interpreter.load("name", {zeros.get(), kSize}), "the source is larger than 512 MB");
}

// CVE-2024-46981
TEST_F(LibraryGuardsTest, AnInterpreterClosesAtAnyPhaseOfItsCollector) {
    for (int steps = 0; steps < 60; ++steps) {
        Interpreter closing(kLimitBytes);
        ASSERT_FALSE(closing.load("name",
                                  "collectgarbage() collectgarbage('setstepmul', 1) "
                                  "for i = 1, ARGV[1] * 5 do cjson.new() collectgarbage('step', 0) end"));
        Buffer out;
        ReplyWriter reply(out);
        const std::string count = std::to_string(steps);
        closing.run("name", {}, std::vector<std::string_view>{count}, host, reply);
        EXPECT_EQ(out.view(), "$-1\r\n");
    }
}

TEST_F(LibraryGuardsTest, TheCollectorIsTunedForOneScriptOnly) {
    run("collectgarbage('setpause', 100000) collectgarbage('setstepmul', 1) collectgarbage('stop')");
    EXPECT_EQ(run("for i = 1, 20000 do local garbage = ('x'):rep(500) .. i end return 1"), ":1\r\n");
}

TEST_F(LibraryGuardsTest, AnErrorHandlerCannotOutlastAKill) {
    EXPECT_EQ(
        text_of("return select(2, xpcall(function() error('a', 0) end, function(e) return e .. 'b' end))"),
        "ab");
    host.looks_until_killed = 2;
    EXPECT_THAT(run("local function spin() while true do end end xpcall(spin, spin) spin()"),
                StartsWith("-ERR killed"));
}

TEST_F(LibraryGuardsTest, ATreeOfShortCoroutinesCanBeKilled) {
    EXPECT_EQ(run("local f = coroutine.wrap(function(a) return coroutine.yield(a + 1) * 2 end) return {f(1), "
                  "f(5)}"),
              "*2\r\n:2\r\n:10\r\n");
    host.looks_until_killed = 1000;
    EXPECT_THAT(run("local function f(depth) for i = 1, depth > 0 and 100 or 0 do coroutine.wrap(f)(depth - "
                    "1) end end f(20)"),
                StartsWith("-ERR killed"));
}

}  // namespace
}  // namespace torc
