#include "script/function_engine.h"

#include <gtest/gtest.h>

#include <string>

#include "base/script_flags.h"

namespace torc {
namespace {

class QuietHost final : public ScriptHost {
  public:
    int looks = -1;  // until it has to end

    void run_command(std::span<const std::string_view> words, int, Buffer& reply) override {
        reply.append("+" + std::string(words[0]) + "\r\n");
    }
    std::optional<bool> may_run(std::span<const std::string_view>) override { return true; }
    const char* look_around() override {
        if (looks > 0) --looks;
        return looks == 0 ? "ERR too long" : nullptr;
    }
    void log(int, std::string_view) override {}
};

class FunctionEngineTest : public ::testing::Test {
  protected:
    std::string run(const RegisteredFunction& function, std::vector<std::string_view> keys = {}) {
        Buffer out;
        ReplyWriter reply(out);
        engine.run(function, keys, {}, host, reply);
        return std::string(out.view());
    }

    QuietHost host;
    FunctionEngine engine{4u << 20};
};

TEST_F(FunctionEngineTest, ALibraryTellsWhatItHas) {
    const auto functions = engine.load(
        "\nlocal n = 0 redis.register_function('next', function(keys) n = n + #keys return n end)"
        "redis.register_function{function_name='call', callback=function() return redis.call('ping') end, "
        "flags={'no-writes', 'allow-oom'}, description='words'}",
        host);
    ASSERT_TRUE(functions) << functions.error().message;
    ASSERT_EQ(functions->size(), 2U);
    EXPECT_EQ((*functions)[0].name, "next");
    EXPECT_EQ((*functions)[1].flags, kScriptNoWrites | kScriptAllowOom);
    EXPECT_EQ((*functions)[1].description, "words");
    EXPECT_EQ(run((*functions)[0], {"a", "b"}), ":2\r\n");
    EXPECT_EQ(run((*functions)[0], {"a"}), ":3\r\n");
    EXPECT_EQ(run((*functions)[1]), "+ping\r\n");
}

TEST_F(FunctionEngineTest, RestoringTakesBackUpvaluesAndTheTablesThatTheyReach) {
    const auto functions = engine.load(R"(
        local calls, unset, state = 0, nil, {list = {'a'}, gone = 1}
        state.self = state
        local function count() calls = calls + 1 end
        redis.register_function('change', function()
            count()
            unset, state.gone, state.list[#state.list + 1] = 'set', nil, 'b'
            setmetatable(state.self, {__index = function() return 'inherited' end})
        end)
        redis.register_function('show', function()
            return {calls, tostring(unset), tostring(state.gone), table.concat(state.list)}
        end))",
                                       host);
    ASSERT_TRUE(functions) << functions.error().message;
    const RegisteredFunction &change = functions->at(0), &show = functions->at(1);
    for (int round = 0; round < 2; ++round) {
        const std::string before = run(show);
        for (int calls = 0; calls < 2; ++calls) {
            engine.save_variables_of(change, false);
            run(change);
        }
        EXPECT_NE(run(show), before);
        engine.restore_saved_variables();
        EXPECT_EQ(run(show), before);
        run(change);
    }
}

TEST_F(FunctionEngineTest, ManyVariablesAreSavedOnlyWhileThatIsOfUse) {
    constexpr size_t kValues = 50'000;
    const auto functions = engine.load(
        "\nlocal list = {} for i = 1, 50000 do list[i] = 0 end "
        "redis.register_function('count', function() list[1] = list[1] + 1 return list[1] end)",
        host);
    ASSERT_TRUE(functions) << functions.error().message;
    const RegisteredFunction& count = functions->front();
    const auto run_and_take_back = [&] {
        engine.save_variables_of(count, false);
        const std::string reply = run(count);
        engine.restore_saved_variables();
        return reply;
    };
    EXPECT_EQ(run_and_take_back(), ":1\r\n");
    for (size_t saved = 0; saved < FunctionEngine::kMaxValuesSavedInVain; saved += kValues) {
        engine.save_variables_of(count, false);
        engine.forget_saved_variables();
    }
    for (const char* const reply : {":1\r\n", ":2\r\n", ":2\r\n"}) EXPECT_EQ(run_and_take_back(), reply);
}

TEST_F(FunctionEngineTest, WhatFailsLeavesNothing) {
    for (const char* code : {"", "\nnot lua", "\nredis.call('ping')", "\nmath.x = 1", "\nx = 1",
                             "\nredis.register_function('f', function() end) redis.nosuch()"})
        EXPECT_FALSE(engine.load(code, host)) << code;
    host.looks = 3;
    const auto loaded = engine.load("\nwhile true do end", host);
    ASSERT_FALSE(loaded);
    EXPECT_EQ(loaded.error().message, "ERR Error registering functions: ERR too long");
}

TEST_F(FunctionEngineTest, ForgottenLibrariesGiveBackTheirMemory) {
    const std::string code =
        "\nlocal kept = string and 1 redis.register_function('f', function() return kept end)";
    EXPECT_FALSE(engine.load(code, host));  // `string` isn't there yet
    const std::string large =
        "\nlocal t = {} for i = 1, 50000 do t[i] = i end redis.register_function('f', function() return #t "
        "end)";
    for (int i = 0; i < 50; ++i) {
        const auto functions = engine.load(large, host);
        ASSERT_TRUE(functions) << functions.error().message;
        EXPECT_EQ(run(functions->front()), ":50000\r\n");
        engine.forget(*functions);
    }
}

}  // namespace
}  // namespace torc
