#include <gmock/gmock.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "tests/node/node_fixture.h"

namespace torc {
namespace {

using testing::HasSubstr;
using testing::StartsWith;

class GatesTest : public NodeFixture {};

TEST_F(GatesTest, AScriptThatHasWrittenIsNotStoppedForMemory) {
    start({"--appendonly", "no", "--save", ""});
    Connection& client = connect();
    client("RPUSH from job other");
    client("CONFIG SET maxmemory 1");
    EXPECT_THAT(client(R"(EVAL "return redis.call('rpush', 'to', 'x');" 0)"), StartsWith("-OOM"));
    EXPECT_EQ(client(R"(EVAL "return redis.call('rpush', 'to', redis.call('lpop', 'from'));" 0)"), ":1\r\n");
}

TEST_F(GatesTest, MemoryThatIsTakenForAMomentAfterTheStartRefusesNothing) {
    uint64_t allocated = 0;
    allocator_use = [&] { return AllocatorUse{.allocated = allocated}; };
    start({"--maxmemory", "8mb"});
    Connection& client = connect();
    allocated = 20 << 20;
    workers[0]->on_timer();
    EXPECT_EQ(client("SET a 1"), "+OK\r\n");
    for (int ticks = 0; ticks < 34; ++ticks) workers[0]->on_timer();
    EXPECT_EQ(client("SET a 2"), "+OK\r\n") << "a lasting rise is counted in parts";
    for (int ticks = 0; ticks < 16; ++ticks) workers[0]->on_timer();
    EXPECT_THAT(client("SET a 3"), StartsWith("-OOM")) << "what stays counts";
}

TEST_F(GatesTest, CommandsThatWaitAnswerAScriptAtOnce) {
    start();
    EXPECT_EQ(connect()(R"(EVAL "return {redis.call('brpop', 'l', 0), redis.call('wait', 1, 0)}" 0)"),
              "*2\r\n$-1\r\n:0\r\n");
}

TEST_F(GatesTest, AScriptIsJudgedByWhatItsCommandsDid) {
    start();
    Connection& client = connect();
    client("HELLO 3");
    client("CLIENT TRACKING on");
    EXPECT_EQ(client(R"(EVAL_RO "redis.pcall('select', 'x') return 1" 1 unread)"), ":1\r\n");
    connect()("SET unread v");
    EXPECT_EQ(client.take(), "");
    EXPECT_THAT(client("INFO commandstats"), testing::ContainsRegex("cmdstat_eval_ro:[^\r]*failed_calls=0"));
}

TEST_F(GatesTest, APauseOfWritesHoldsAllThatMayChangeSomething) {
    start();
    Connection& admin = connect();
    Connection& client = connect();
    for (const char* command : {"EVAL return 0", "FLUSHALL", "SWAPDB 0 1", "PUBLISH c m", "FUNCTION FLUSH",
                                "MULTI\r\nEVAL return 0\r\nEXEC"}) {
        admin("CLIENT PAUSE 1000 WRITE");
        client(command);
        EXPECT_THAT(admin("INFO clients"), HasSubstr("blocked_clients:1")) << command;
        pass_ms(1100);
        EXPECT_NE(client.take(), "") << command;
    }
}

TEST_F(GatesTest, ScriptsThatOnlyReadPassAPauseOfWrites) {
    start();
    Connection& client = connect();
    client("CLIENT PAUSE 1000 WRITE");
    EXPECT_EQ(client(R"(EVAL "#!lua flags=no-writes\nreturn 1" 0)"), ":1\r\n");
    EXPECT_THAT(client(R"(EVAL_RO "redis.call('publish', 'c', 'm');" 0)"), StartsWith("-ERR Write commands"));
}

TEST_F(GatesTest, AFileOfUsersInTheDataDirectoryGivesBackWhatWasSaved) {
    std::string directory = testing::TempDir() + "torc-users-XXXXXX";
    ASSERT_NE(mkdtemp(directory.data()), nullptr);
    std::ofstream(directory + "/users.acl") << "user ann on >it's ~o'clock +get\r\n";
    start({"--dir", directory, "--aclfile", "users.acl"});
    EXPECT_EQ(connect()(R"(AUTH ann "it's")"), "+OK\r\n");
    Connection& admin = connect();
    const std::string saved = admin("ACL LIST");
    EXPECT_EQ(admin("ACL SAVE"), "+OK\r\n");
    admin("ACL SETUSER ben on nopass +@all");
    Connection& ben = connect();
    ben("AUTH ben x");
    EXPECT_EQ(ben("ACL LOAD"), "+OK\r\n");
    EXPECT_TRUE(ben.port.closed);
    EXPECT_EQ(admin("ACL LIST"), saved);
    std::filesystem::remove_all(directory);
}

class RevokedRules : public NodeFixture {
  protected:
    void SetUp() override {
        start();
        connect()("ACL SETUSER ann on nopass +@all ~* &*");
    }
    Connection& ann(std::string_view command) {
        Connection& client = connect();
        EXPECT_EQ(client("AUTH ann x"), "+OK\r\n");
        client(command);
        return client;
    }
};

TEST_F(RevokedRules, CloseWhoListensToALostChannel) {
    Connection& stays = ann("SUBSCRIBE open");
    Connection& told = ann("SUBSCRIBE secret");
    Connection& quiet = ann("PSUBSCRIBE o*");
    connect()("ACL SETUSER ann resetchannels &open");
    connect()("PUBLISH secret m");
    EXPECT_EQ(told.take(), "");
    EXPECT_TRUE(told.port.closed);
    pass_ms(100);
    EXPECT_TRUE(quiet.port.closed);
    EXPECT_FALSE(stays.port.closed);
}

TEST_F(RevokedRules, HoldForWhatWaitsOrIsQueued) {
    Connection& waits = ann("BLPOP list 0");
    Connection& queues = ann("MULTI\r\nLPOP list");
    Connection& admin = connect();
    admin("ACL SETUSER ann resetkeys");
    admin("RPUSH list x");
    EXPECT_THAT(waits.take(), StartsWith("-NOPERM"));
    EXPECT_THAT(admin("INFO errorstats"), HasSubstr("errorstat_NOPERM:count=1"));
    EXPECT_THAT(queues("EXEC"), StartsWith("*1\r\n-NOPERM"));
    EXPECT_EQ(admin("LLEN list"), ":1\r\n");
    EXPECT_THAT(admin("INFO stats"), HasSubstr("acl_access_denied_key:2"));
}

TEST_F(GatesTest, PingTellsWhenAPauseOfAllHasEnded) {
    start();
    Connection& client = connect();
    EXPECT_EQ(client("CLIENT PAUSE 1000\r\nPING"), "+OK\r\n");
    pass_ms(1100);
    EXPECT_EQ(client.take(), "+PONG\r\n");
}

}  // namespace
}  // namespace torc
