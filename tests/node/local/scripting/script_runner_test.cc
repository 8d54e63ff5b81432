// The scripts that a node keeps, and the memory of its threads' interpreters.
#include "node/local/scripting/script_runner.h"

#include <gmock/gmock.h>

#include "base/hashing/sha.h"
#include "tests/node/node_fixture.h"

namespace torc {
namespace {

class ScriptRunnerTest : public NodeFixture {
  protected:
    void SetUp() override { start({"--max-reply-size", "1mb"}, 2); }

    /// Each script is about 1 KB.
    void eval_distinct(Connection& client, int count) {
        for (int i = 0; i < count; ++i)
            client("EVAL \"return #'" + std::string(1000, 'x') + std::to_string(++distinct_) + "'\" 0");
    }
    int64_t info_field(const std::string& name) {
        const std::string text = connect()("INFO");
        return std::stoll(text.substr(text.find("\n" + name + ":") + name.size() + 2));
    }

    int distinct_ = 0;
};

TEST_F(ScriptRunnerTest, AnEvictedScriptIsUnknownOnEveryThread) {
    Connection &one = connect(0), &other = connect(1);
    one("EVAL \"return 1\" 0");
    one("SCRIPT LOAD \"return 2\"");
    eval_distinct(other, 1100);
    for (Connection* client : {&one, &other}) {
        EXPECT_THAT((*client)("EVALSHA " + sha1_hex("return 1") + " 0"), testing::StartsWith("-NOSCRIPT"));
        EXPECT_EQ((*client)("EVALSHA " + sha1_hex("return 2") + " 0"), ":2\r\n");
    }
    EXPECT_EQ(info_field("number_of_cached_scripts"), 501);
    EXPECT_EQ(info_field("evicted_scripts"), 601);
    one("CONFIG RESETSTAT");
    EXPECT_EQ(info_field("evicted_scripts"), 0);
}

TEST_F(ScriptRunnerTest, InterpretersForgetEvictedScripts) {
    eval_distinct(connect(), 4000);
    EXPECT_LT(info_field("used_memory_lua"), 3'000'000);
}

TEST_F(ScriptRunnerTest, CachedScriptsLeaveRoomUnderASmallMemoryLimit) {
    stop();
    start({"--script-memory-limit", "1mb"});
    Connection& client = connect();
    for (int i = 100; i < 400; ++i)
        ASSERT_EQ(client("EVAL \"return #('" + std::string(9997, 'x') + std::to_string(i) + "'):upper()\" 0"),
                  ":10000\r\n");
}

TEST_F(ScriptRunnerTest, FlushFreesTheInterpretersOfIdleThreads) {
    eval_distinct(connect(0), 100);
    eval_distinct(connect(1), 100);
    EXPECT_GT(info_field("used_memory_lua"), 200'000);
    EXPECT_EQ(connect(0)("SCRIPT FLUSH SYNC"), "+OK\r\n");
    EXPECT_EQ(info_field("used_memory_lua"), 0);
    EXPECT_EQ(info_field("used_memory_scripts_eval"), 0);
    EXPECT_EQ(connect(1)("EVAL \"return 1\" 0"), ":1\r\n");
}

TEST_F(ScriptRunnerTest, ScriptsOfAFollowedServerAreNotEvicted) {
    Connection& primary = connect();
    primary("REPLICAOF host 6379");
    primary.client->state().source_epoch = node->following().epoch();
    primary("EVAL \"return 1\" 0");
    eval_distinct(connect(), 600);
    EXPECT_EQ(primary("EVALSHA " + sha1_hex("return 1") + " 0"), ":1\r\n");
}

TEST_F(ScriptRunnerTest, RepliesOfScriptsAndOfTheirCommandsAreBounded) {
    Connection& client = connect();
    EXPECT_THAT(client("EVAL \"local t = 1 for i = 1, 60 do t = {t, t} end return t\" 0"),
                testing::AllOf(testing::StartsWith("-ERR"), testing::HasSubstr("max-reply-size")));
    client("SADD s member");
    EXPECT_THAT(client("EVAL \"return redis.pcall('srandmember', 's', -1e10).err\" 1 s"),
                testing::AllOf(testing::StartsWith("$"), testing::HasSubstr("max-reply-size")));
    EXPECT_EQ(client("PING"), "+PONG\r\n");
}

}  // namespace
}  // namespace torc
