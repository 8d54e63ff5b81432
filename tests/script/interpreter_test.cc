#include "script/interpreter.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/script/interpreter_fixture.h"

namespace torc {
namespace {

TEST_F(InterpreterTest, RunsCommandsWithNumbersAsText) {
    host.replies = {":5\r\n", "*2\r\n$1\r\na\r\n$-1\r\n"};
    EXPECT_EQ(run("local n = redis.call('incrby', KEYS[1], 2.0); redis.call('x', n, 1.5); return n", {"k"}),
              ":5\r\n");
    EXPECT_EQ(host.commands, (std::vector<std::string>{"incrby k 2", "x 5 1.5"}));
}

TEST_F(InterpreterTest, AnErrorNamesScriptAndLine) {
    host.replies = {"-ERR no\r\n"};
    const std::string source = "local a = 1\nreturn redis.call('get')";
    EXPECT_EQ(run(source), "-ERR no script: " + sha1_hex(source) + ", on @user_script:2.\r\n");
}

TEST_F(InterpreterTest, LeavesNothingBehind) {
    run("KEYS[1] = 'changed'; local t = redis; t = nil", {"k"});
    EXPECT_EQ(run("return KEYS[1]", {"k"}), "$1\r\nk\r\n");
    for (const char* attack : {"string.format = nil", "_G.x = 1", "rawset(string, 'format', 1)", "x = 1",
                               "getmetatable('').__index = {}", "setmetatable(_G, {})",
                               "rawset(_G, 'KEYS', 1)", "getmetatable(_G).__index = {}", "redis.call = nil"})
        EXPECT_TRUE(run(attack).starts_with("-")) << attack;
    EXPECT_EQ(run("return string.format('%d', 5)"), "$1\r\n5\r\n");
}

TEST_F(InterpreterTest, SealedTablesCanBeLookedThrough) {
    EXPECT_EQ(run("local n = 0 for name in pairs(redis) do n = n + 1 end return n > 10"), ":1\r\n");
    EXPECT_EQ(run("return type(rawget(_G, 'redis'))"), "$5\r\ntable\r\n");
    EXPECT_EQ(run("return type(next(string))"), "$6\r\nstring\r\n");
}

TEST_F(InterpreterTest, ErrorsMayBeAnything) {
    // Also what answers by raising another one, and what mustn't be changed.
    for (const char* source : {"error()", "error({})", "error(redis)", "error(redis.call)",
                               "error({err = {}})", "error({err = 5})",
                               ("error(setmetatable({}, {__index = function() error('again') end, __newindex "
                                "= function() error('x') end}))")})
        EXPECT_TRUE(run(source).starts_with("-ERR ")) << source;
    EXPECT_EQ(run("return {verbatim_string = setmetatable({}, {__index = function() error('x') end})}"),
              "$0\r\n\r\n");
    EXPECT_EQ(run("return tostring(redis.place)"), "$3\r\nnil\r\n");
}

TEST_F(InterpreterTest, AsksWhatItsUserMayDo) {
    EXPECT_EQ(run("return {redis.acl_check_cmd('get', 'k'), tostring(redis.acl_check_cmd('forbidden'))}"),
              "*2\r\n:1\r\n$5\r\nfalse\r\n");
    EXPECT_TRUE(run("return redis.acl_check_cmd('nosuch')").starts_with("-ERR Invalid command passed"));
}

TEST_F(InterpreterTest, WhatIsPackedHasBounds) {
    // The same table 2^16 times: small as Lua has it.
    EXPECT_EQ(
        run("local t = ('x'):rep(50) for i = 1, 15 do t = {t, t} end return #cmsgpack.pack(t) > 1500000"),
        ":1\r\n");
    EXPECT_TRUE(run("local t = ('x'):rep(1000000) for i = 1, 15 do t = {t, t} end return #cmsgpack.pack(t)")
                    .starts_with("-ERR "));
}

TEST_F(InterpreterTest, TakesNoCompiledCode) {
    EXPECT_TRUE(run("\x1bLua").starts_with("can't"));
    EXPECT_EQ(run("return tostring(loadstring('\\27Lua'))"), "$3\r\nnil\r\n");
    EXPECT_EQ(run("return tostring(string.dump ~= nil and loadstring(string.dump(function() end)))"),
              "$3\r\nnil\r\n");
}

TEST_F(InterpreterTest, AKilledScriptCannotGoOn) {
    host.looks_until_killed = 3;
    const std::string reply = run("while true do pcall(function() while true do end end) end");
    EXPECT_TRUE(reply.starts_with("-ERR killed script: ")) << reply;
    host.looks_until_killed = -1;
    EXPECT_EQ(run("return 1"), ":1\r\n");
}

TEST_F(InterpreterTest, MemoryHasALimit) {
    const std::string reply = run("local t = {} for i = 1, 1e9 do t[i] = ('x'):rep(1e5) .. i end");
    EXPECT_TRUE(reply.starts_with("-")) << reply.substr(0, 100);
    EXPECT_EQ(run("return 1"), ":1\r\n");
}

TEST_F(InterpreterTest, EveryInputOfTheLibrariesEndsWell) {
    // Each prefix and some changes of a packed value: a value or an error, nothing else.
    EXPECT_EQ(run("local p = cmsgpack.pack({1, {a = 'b'}, 1.5, -70000, ('x'):rep(40)}) "
                  "for i = 0, #p do pcall(cmsgpack.unpack, p:sub(1, i)) "
                  "for _, c in ipairs({0, 127, 128, 221, 223, 255}) do "
                  "pcall(cmsgpack.unpack, p:sub(1, i) .. string.char(c) .. p:sub(i + 2)) end end return 1"),
              ":1\r\n");
    EXPECT_EQ(
        run("for _, f in ipairs({'c0', 'i9', '!3', 's', 'z', '>', 'I', 'c99999999999'}) do "
            "pcall(struct.unpack, f, 'abc') pcall(struct.pack, f, 5) pcall(struct.size, f) end return 1"),
        ":1\r\n");
}

TEST_F(InterpreterTest, KnowsItsScriptsUntilCleared) {
    run("return 1");
    EXPECT_TRUE(interpreter.knows(sha1_hex("return 1")));
    interpreter.clear();
    EXPECT_FALSE(interpreter.knows(sha1_hex("return 1")));
}

TEST_F(InterpreterTest, ForgetsOneScript) {
    run("return 1");
    run("return 2");
    interpreter.forget(sha1_hex("return 1"));
    EXPECT_FALSE(interpreter.knows(sha1_hex("return 1")));
    EXPECT_TRUE(interpreter.knows(sha1_hex("return 2")));
}

// CVE-2022-24735, CVE-2022-24736, CVE-2025-46818, and Debian's CVE-2022-0543.
TEST_F(InterpreterTest, NoScriptCanChangeWhatAnotherOneSees) {
    for (const char* name : {"getfenv", "setfenv", "newproxy", "debug", "package", "require", "module", "io",
                             "dofile", "loadfile"})
        EXPECT_THAT(run(std::string("return ") + name), testing::HasSubstr("nonexistent global")) << name;
    EXPECT_EQ(run("local names = {} for name in pairs(os) do table.insert(names, name) end return names"),
              "*1\r\n$5\r\nclock\r\n");
    EXPECT_EQ(run("return os.clock() >= 0"), ":1\r\n");
    for (const char* change :
         {"os.clock = nil", "cjson.encode = nil", "cmsgpack.pack = nil", "struct.pack = nil", "bit.bor = nil",
          "coroutine.wrap = nil", "loadstring('pcall = nil')()", "rawset(cjson, 'null', 1)",
          "coroutine.wrap(function() type = nil end)()", "setmetatable(redis, nil)"})
        EXPECT_THAT(run(change), testing::HasSubstr("readonly table")) << change;
    for (const char* value :
         {"nil", "1", "true", "''", "type", "cjson.null", "coroutine.create(function() end)"})
        EXPECT_EQ(run(std::string("return not getmetatable(") + value + ")"), ":1\r\n") << value;
}

// CVE-2025-67733
TEST_F(InterpreterTest, AnErrorIsOneLine) {
    for (const char* source : {R"(return redis.error_reply('A b\r\n+OK'))", R"(error('a\r\n+OK'))",
                               R"(error({err = 'A\r\n+OK'}))", R"(loadstring('error(1)', 'a\r\n+OK')())"}) {
        const std::string reply = run(source);
        EXPECT_EQ(reply.find_first_of("\r\n"), reply.size() - 2) << reply;
    }
}

TEST_F(InterpreterTest, SurvivesArgumentsThatTheLibrariesDoNotCheck) {
    EXPECT_EQ(run("return bit.tohex(171, -2^31)"), "$8\r\n000000AB\r\n");
    EXPECT_EQ(run("return bit.tohex(171, 3)"), "$3\r\n0ab\r\n");
    EXPECT_TRUE(run("return unpack({}, 0, 2^31 - 1)").contains("too many results"));
    EXPECT_EQ(run("return {unpack({4, 5, 6}, 2)}"), "*2\r\n:5\r\n:6\r\n");
    EXPECT_TRUE(run("return ('x'):rep(2e5):find(('x?'):rep(2e5))").contains("pattern too complex"));
    EXPECT_EQ(run("return ('-'):rep(2e4):find(('-'):rep(1e4), 1, true)"), ":1\r\n");
    EXPECT_TRUE(run("table.insert(math, 1)").contains("readonly table"));
}

TEST_F(InterpreterTest, AStatusIsOneLine) {
    EXPECT_EQ(run(R"(return {ok = 'a\r\n:1'})"), "+a  :1\r\n");
}

TEST_F(InterpreterTest, NumbersBecomeTheirShortestWords) {
    run("redis.call('x', 0.1, 1700000000.123, 1e18)");
    EXPECT_EQ(host.commands, std::vector<std::string>{"x 0.1 1700000000.123 1000000000000000000"});
}

TEST_F(InterpreterTest, ACommandTakesAsManyArgumentsAsUnpackGives) {
    EXPECT_EQ(run("local t = {} for i = 1, 7999 do t[i] = i end return redis.call('x', unpack(t))"),
              "+OK\r\n");
}

}  // namespace
}  // namespace torc
