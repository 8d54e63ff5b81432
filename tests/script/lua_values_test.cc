#include "tests/script/interpreter_fixture.h"

namespace torc {
namespace {

using LuaValuesTest = InterpreterTest;

constexpr const char* kEndlessValues[] = {
    "local t = 1 for i = 1, 60 do t = {t, t} end return t",
    "local t = {} t[1], t[2] = t, t return t",
    "local t = {map = {}} t.map.a, t.map.b = t, t return t",
    "local t = {set = {}} t.set[t], t.set[{t}] = true, true return t",
};

TEST_F(LuaValuesTest, AReplyStopsAtItsBound) {
    reply_bound = 100'000;
    for (const char* source : kEndlessValues) EXPECT_EQ(run(source), "overflow") << source;
    EXPECT_EQ(run("local s, t = ('x'):rep(5e4), {} for i = 1, 5e4 do t[i] = s end return t"), "overflow");
    EXPECT_EQ(run("return {1}"), "*1\r\n:1\r\n");
}

TEST_F(LuaValuesTest, AScriptCanBeKilledWhileItsReplyIsWritten) {
    reply_bound = 1 << 30;
    for (const char* source : kEndlessValues) {
        host.looks_until_killed = 1;
        EXPECT_EQ(run(source), "-ERR killed\r\n") << source;
    }
}

// CVE-2021-32626
TEST_F(LuaValuesTest, NestingEndsWithLuasStack) {
    EXPECT_THAT(run("local t = {} t[1] = t return t"),
                testing::EndsWith("*1\r\n-ERR reached lua stack limit\r\n"));
    std::string nested;
    for (int i = 0; i < 10'000; ++i) nested += "*1\r\n";
    host.replies = {nested + ":1\r\n"};
    EXPECT_THAT(run("return redis.call('x')"), testing::HasSubstr("reply is nested too deeply"));
    EXPECT_THAT(run("return cmsgpack.unpack(('\\1'):rep(1e4))"), testing::HasSubstr("stack overflow"));
    EXPECT_THAT(run("return struct.unpack(('b'):rep(1e4), ('x'):rep(1e4))"),
                testing::HasSubstr("stack overflow"));
}

}  // namespace
}  // namespace torc
