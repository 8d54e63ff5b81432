#include "node/local/scripting/script_run.h"

#include <gmock/gmock.h>

#include "node/local/clients/client_core.h"
#include "tests/node/node_fixture.h"

namespace torc {
namespace script_run_test_cc {

using testing::StartsWith;

class ScriptRunTest : public NodeFixture {
  protected:
    void leave_room_on_disk(uint64_t bytes) {
        Log& log = node->core().store->log();
        log.limit_growth({.by_disk = log.appended_bytes() + bytes});
    }
};

// Another thread can kill it between two of its looks at the flag.
TEST_F(ScriptRunTest, AKilledScriptMakesNoFirstWrite) {
    start();
    Connection& c = connect();
    ScriptRun run(node->core(), node->core().clients.core_of(c.client->state()), ScriptRun::Terms{});
    EXPECT_TRUE(run.kill());
    Buffer reply;
    const std::vector<std::string_view> words = {"SET", "k", "v"};
    run.run_command(words, 2, reply);
    EXPECT_TRUE(reply.view().starts_with("-ERR Script killed")) << reply.view();
    EXPECT_FALSE(run.has_written());
    EXPECT_EQ(c("EXISTS k"), ":0\r\n");
}

TEST_F(ScriptRunTest, AScriptThatFillsTheDiskRunsToItsEnd) {
    start();
    Connection& c = connect();
    const std::string job(100, 'j');
    c("RPUSH from " + job + " " + job);
    leave_room_on_disk(50);
    const std::string move = "EVAL \"return redis.call('RPUSH', 'to', redis.call('LPOP', 'from'))\" 0";
    EXPECT_EQ(c(move), ":1\r\n");
    EXPECT_THAT(c(move), StartsWith("-MISCONF"));
    EXPECT_EQ(c("LLEN from"), ":1\r\n");
    EXPECT_EQ(c("LLEN to"), ":1\r\n");
}

TEST_F(ScriptRunTest, AScriptThatDeletesAndThenAddsPassesAFullDiskOnlyOnce) {
    start();
    Connection& c = connect();
    c("MSET a 1 b 2 c 3");
    leave_room_on_disk(0);
    const std::string replace = "EVAL \"redis.call('DEL', KEYS[1]) return redis.call('INCR', 'n')\" 1 ";
    EXPECT_EQ(c(replace + "a"), ":1\r\n");
    EXPECT_THAT(c(replace + "b"), StartsWith("-MISCONF"));
    EXPECT_EQ(c("EXISTS b"), ":1\r\n");
    EXPECT_EQ(c("EVAL \"return redis.call('DEL', 'c')\" 0"), ":1\r\n");
    leave_room_on_disk(1000);
    EXPECT_EQ(c(replace + "b"), ":2\r\n");
}

TEST_F(ScriptRunTest, AScriptAddsAtMostAMegabyteToAFullDisk) {
    start();
    Connection& c = connect();
    leave_room_on_disk(50);
    EXPECT_THAT(c("EVAL \"redis.call('SET', 'first', 1) "
                  "for i = 1, 20 do redis.call('SET', i, ('v'):rep(100000)) end\" 0"),
                StartsWith("-MISCONF"));
    EXPECT_EQ(c("DBSIZE"), ":11\r\n");
}

}  // namespace script_run_test_cc
}  // namespace torc
