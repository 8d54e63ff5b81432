#include <fmt/format.h>
#include <gmock/gmock.h>

#include <ranges>

#include "node/local/core/worker_core.h"
#include "tests/node/node_fixture.h"

namespace torc {
namespace {

using testing::HasSubstr;
using testing::StartsWith;

/// Each pipeline begins with a command that opens the short path, and then changes what that has checked.
class ShortPathTest : public NodeFixture {
  protected:
    /// The commands as arrays, which are parsed as one batch. Inline commands would be one batch each.
    static std::string batch_of(std::initializer_list<std::string_view> commands) {
        std::string bytes;
        for (const std::string_view command : commands) {
            bytes += fmt::format("*{}\r\n", std::ranges::count(command, ' ') + 1);
            for (const auto word : std::views::split(command, ' '))
                bytes +=
                    fmt::format("${}\r\n{}\r\n", word.size(), std::string_view(word.begin(), word.end()));
        }
        return bytes;
    }
    /// The reply to `last`, which follows `change` in one batch. `change` must be answered with +OK.
    std::string after(std::string_view change, std::string_view last) {
        constexpr std::string_view kBefore = "+OK\r\n+OK\r\n+OK\r\n";
        const std::string replies = connect()(batch_of({"SET a 1", "SET a 1", change, last}));
        EXPECT_THAT(replies, StartsWith(kBefore));
        return replies.substr(std::min(kBefore.size(), replies.size()));
    }
};

TEST_F(ShortPathTest, ATransactionQueuesTheNextCommand) {
    start();
    EXPECT_EQ(after("MULTI", "GET a"), "+QUEUED\r\n");
}

TEST_F(ShortPathTest, AnotherDatabaseHoldsForTheSameKey) {
    start();
    EXPECT_EQ(after("SELECT 1", "GET a"), "$-1\r\n");
}

TEST_F(ShortPathTest, NewAccessRulesHoldAtOnce) {
    start();
    EXPECT_THAT(after("ACL SETUSER default -get", "GET a"), StartsWith("-NOPERM"));
}

TEST_F(ShortPathTest, AClientThatWasUnrestrictedNoticesAnothersChangeOfTheRules) {
    start();
    Connection& client = connect();
    EXPECT_EQ(client(batch_of({"SET a 1", "SET a 1"})), "+OK\r\n+OK\r\n");
    connect()("ACL SETUSER default -get");
    EXPECT_THAT(client(batch_of({"GET a"})), StartsWith("-NOPERM"));
}

TEST_F(ShortPathTest, AMemoryLimitHoldsAtOnce) {
    start({"--appendonly", "no", "--save", ""});
    connect()("SET large " + std::string(10'000, 'v'));
    EXPECT_THAT(after("CONFIG SET maxmemory 1", "SET b 1"), StartsWith("-OOM"));
}

TEST_F(ShortPathTest, ALowerEntryLimitHoldsAtOnce) {
    start();
    EXPECT_THAT(after("CONFIG SET max-entry-size 1024", "SET a " + std::string(1025, 'v')),
                StartsWith("-ERR entry is larger"));
}

TEST_F(ShortPathTest, APauseHoldsTheNextWrite) {
    start();
    EXPECT_EQ(after("CLIENT PAUSE 1000 WRITE", "SET a 2"), "");
    EXPECT_EQ(connect()("GET a"), "$1\r\n1\r\n");
}

TEST_F(ShortPathTest, TheClientsModesHoldAtOnce) {
    start();
    EXPECT_EQ(connect()(batch_of({"INCR n", "INCR n", "CLIENT REPLY SKIP", "INCR n", "INCR n"})),
              ":1\r\n:2\r\n:4\r\n");
    EXPECT_THAT(connect()(batch_of({"GET n", "GET n", "SUBSCRIBE news", "GET n"})),
                HasSubstr("-ERR Can't execute 'get'"));
}

TEST_F(ShortPathTest, AMonitorSeesEachCommand) {
    start();
    Connection& monitor = connect();
    monitor("MONITOR");
    connect()(batch_of({"GET a", "GET b"}));
    EXPECT_THAT(monitor.take(), HasSubstr(R"("GET" "b")"));
}

TEST_F(ShortPathTest, OneClientsChecksDontCountForTheNext) {
    start({"--requirepass", "secret"});
    EXPECT_EQ(connect()(batch_of({"AUTH secret", "SET a 1", "SET a 1"})), "+OK\r\n+OK\r\n+OK\r\n");
    EXPECT_THAT(connect()(batch_of({"GET a"})), StartsWith("-NOAUTH"));
}

TEST_F(ShortPathTest, APreviewedKeyMayBeGoneOrNeverComeAndChangesNoReply) {
    start();
    Connection &reader = connect(), &flusher = connect();
    reader(batch_of({"SELECT 3", "SET a 1"}));
    flusher.client->preview(batch_of({"GET never"}));
    reader.client->preview(batch_of({"GET a"}));
    EXPECT_EQ(flusher(batch_of({"FLUSHALL"})), "+OK\r\n");
    reader.client->preview(batch_of({"GET a"}));
    EXPECT_EQ(reader(batch_of({"GET a"})), "$-1\r\n");
    EXPECT_TRUE(workers[0]->core().previewed.empty());
}

TEST_F(ShortPathTest, KeysThatAlmostRepeatAreDifferentKeys) {
    start();
    EXPECT_EQ(
        connect()(batch_of({"INCR ax", "INCR ax", "INCR bx", "INCR bxx", "PING", "INCR bxx", "INCR ax"})),
        ":1\r\n:2\r\n:1\r\n:1\r\n+PONG\r\n:2\r\n:3\r\n");
}

}  // namespace
}  // namespace torc
