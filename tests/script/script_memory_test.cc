// Whatever a script builds counts against its memory limit, and is freed when it fails.
#include "tests/script/interpreter_fixture.h"

namespace torc {
namespace {

using ScriptMemoryTest = InterpreterTest;
using testing::HasSubstr;

// CVE-2022-24834
TEST_F(ScriptMemoryTest, BuffersOfTheLibrariesCountAndAreFreed) {
    const size_t before = interpreter.used_bytes();
    const std::string shared =
        "local t = ('x'):rep(1e5) for i = 1, 15 do t = {t, t} end ";  // 3 GB if written
    for (const std::string& source :
         {shared + "return cjson.encode(t)", shared + "return cmsgpack.pack(t)",
          std::string(
              "local c = cjson.new() c.encode_sparse_array(false, 0) return c.encode({[2^31 - 1] = 1})"),
          std::string(
              "local s, t = ('x'):rep(1e5), {} for i = 1, 7000 do t[i] = s end redis.log(0, unpack(t))")}) {
        EXPECT_THAT(run(source), HasSubstr("not enough memory")) << source;
        interpreter.clear();
        EXPECT_LT(interpreter.used_bytes(), before + 10'000) << source;
    }
}

TEST_F(ScriptMemoryTest, TheDecodersBufferCounts) {
    const std::string plain = '"' + std::string(kLimitBytes * 2 / 5, 'x') + '"';
    EXPECT_EQ(run("return type(cjson.decode(ARGV[1]))", {}, {plain}), "$6\r\nstring\r\n");
    interpreter.clear();
    const std::string escaped = "\"\\n" + plain.substr(1);
    EXPECT_THAT(run("return type(cjson.decode(ARGV[1]))", {}, {escaped}), HasSubstr("not enough memory"));
}

TEST_F(ScriptMemoryTest, ABufferMayGrowCloseToTheLimit) {
    EXPECT_EQ(run("return #cjson.encode(ARGV[1]) - #ARGV[1]", {}, {std::string(kLimitBytes * 3 / 10, 'x')}),
              ":2\r\n");
}

TEST_F(ScriptMemoryTest, TheArgumentsOfACommandCount) {
    EXPECT_THAT(
        run("local s, t = ('x'):rep(1e5), {} for i = 1, 7000 do t[i] = s end redis.call('x', unpack(t))"),
        HasSubstr("larger than 'script-memory-limit'"));
    EXPECT_TRUE(host.commands.empty());
}

TEST_F(ScriptMemoryTest, AReplyBeyondTheLimitIsAnErrorThatCanBeCaught) {
    host.replies = {"$" + std::to_string(kLimitBytes) + "\r\n" + std::string(kLimitBytes, 'x') + "\r\n"};
    EXPECT_EQ(text_of("return select(2, pcall(redis.call, 'get', 'k'))"), "not enough memory");
}

TEST_F(ScriptMemoryTest, ACoroutineWhoseStackCannotGrowFails) {
    // Each resume grows the stack of its coroutine by 100 KB, outside of any pcall of that coroutine.
    for (const char* resume :
         {"local co = coroutine.create(coroutine_body) kept[i] = co coroutine.resume(co, unpack(many))",
          "local co = coroutine.wrap(coroutine_body) kept[i] = co co(unpack(many))"}) {
        EXPECT_THAT(
            run(std::string("local many, kept = {}, {} for i = 1, 7000 do many[i] = i end "
                            "local function coroutine_body() coroutine.yield() end for i = 1, 1000 do ") +
                resume + " end"),
            HasSubstr("not enough memory"));
    }
}

TEST_F(ScriptMemoryTest, MemoryMayRunOutAtAnyAllocation) {
    // The script fills its memory, and frees a few bytes more before each attempt.
    EXPECT_EQ(run(R"(
        local function work()
            local t = cjson.decode(cjson.encode({('a\n'):rep(300), {b = 1}}))
            cmsgpack.unpack(cmsgpack.pack(t))
            struct.unpack('s', struct.pack('s', t[1]))
            redis.call('x', 1.5, redis.sha1hex(t[1]))
            xpcall(error, error)
            coroutine.wrap(loadstring('return ...'))(t[1]:byte(1, 100))
        end
        local ballast, n = {}, 0
        for i = 1, 4000 do ballast[i] = false end
        local function fill(size) while true do ballast[n + 1] = ('x'):rep(size) .. n n = n + 1 end end
        for _, size in ipairs({50000, 2000, 20}) do
            for i = 1, 8 do pcall(fill, size) collectgarbage() end
        end
        local failures = 0
        while not pcall(work) do
            failures, ballast[n], n = failures + 1, false, n - 1
            collectgarbage()
        end
        return failures > 0)"),
              ":1\r\n");
}

TEST_F(ScriptMemoryTest, ALargeScriptLeavesNoGarbage) {
    const size_t before = interpreter.used_bytes();
    EXPECT_EQ(run("return #(ARGV[1] .. 'x') > 0", {}, {std::string(kLimitBytes / 4, 'x')}), ":1\r\n");
    EXPECT_LT(interpreter.used_bytes(), before + 100'000);
}

}  // namespace
}  // namespace torc
