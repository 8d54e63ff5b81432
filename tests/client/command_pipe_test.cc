#include "client/command_pipe.h"

#include <gtest/gtest.h>

#include "tests/client/canned_server.h"

namespace torc {
namespace {

class CommandPipeTest : public testing::Test, public CannedServer {};

TEST_F(CommandPipeTest, AsksSeveralBehindWhatWasSent) {
    CommandPipe pipe(connect());
    answer("+OK\r\n:1\r\n-ERR no\r\n");
    EXPECT_TRUE(pipe.send({"SET", "k", "v"}));
    const auto replies = pipe.ask_all({{"DBSIZE"}, {"NOSUCH"}});
    ASSERT_TRUE(replies);
    EXPECT_EQ(*replies, (std::vector<std::string>{":1\r\n", "-ERR no\r\n"}));
    EXPECT_EQ(pipe.refused(), 0u);
}

TEST_F(CommandPipeTest, CountsWhatIsRefused) {
    CommandPipe pipe(connect());
    answer("+OK\r\n-ERR no\r\n*2\r\n$3\r\nabc\r\n*1\r\n:1\r\n-ERR never\r\n$-1\r\n");
    std::vector<std::string> refusals;
    pipe.on_refusal([&](std::string_view text) { refusals.emplace_back(text); });
    for (int i = 0; i < 5; ++i) EXPECT_TRUE(pipe.send({"SET", "k\n" + std::to_string(i), "v"}));
    EXPECT_TRUE(pipe.flush());
    EXPECT_EQ(pipe.sent(), 5u);
    EXPECT_EQ(pipe.refused(), 2u);
    EXPECT_EQ(pipe.first_refusal(), R"(ERR no (SET "k\n1"))");
    EXPECT_EQ(refusals.back(), R"(ERR never (SET "k\n3"))");
    EXPECT_EQ(received().substr(0, 13), "*3\r\n$3\r\nSET\r\n");
}

TEST_F(CommandPipeTest, NamesARefusedCommandOfAnyBatch) {
    CommandPipe pipe(connect());
    std::vector<std::string> refusals, expected;
    pipe.on_refusal([&](std::string_view text) { refusals.emplace_back(text); });
    std::string replies;
    for (int i = 0; i < 2500; ++i) {
        replies += i % 333 == 0 ? "-ERR no\r\n" : ":1\r\n";
        if (i % 333 == 0) expected.push_back("ERR no (DEL \"" + std::to_string(i) + "\")");
    }
    answer(replies);
    for (int i = 0; i < 2500; ++i) ASSERT_TRUE(pipe.send({"DEL", std::to_string(i)}));
    EXPECT_TRUE(pipe.flush());
    EXPECT_EQ(refusals, expected);
}

TEST_F(CommandPipeTest, GoesOnWhileOneBatchIsUnanswered) {
    CommandPipe pipe(connect());
    stop_answering();  // waiting for a reply is an error
    for (int i = 1; i < 2000; ++i) ASSERT_TRUE(pipe.send({"PING"}));
    EXPECT_NE(received(), "");
    EXPECT_FALSE(pipe.send({"PING"}));
}

TEST_F(CommandPipeTest, AsksForOneReply) {
    CommandPipe pipe(connect());
    answer("$5\r\nhello\r\n");
    EXPECT_EQ(*pipe.ask({"GET", "k"}), "$5\r\nhello\r\n");
}

TEST_F(CommandPipeTest, AClosedConnectionIsAnError) {
    CommandPipe pipe(connect());
    answer("+O");
    EXPECT_TRUE(pipe.send({"PING"}));
    stop_answering();
    const auto done = pipe.flush();
    ASSERT_FALSE(done);
    EXPECT_NE(done.error().message.find("closed"), std::string::npos);
}

TEST_F(CommandPipeTest, CountsErrorsWithinATransaction) {
    CommandPipe pipe(connect("*3\r\n-ERR one\r\n$2\r\n-x\r\n-ERR two\r\n"));
    EXPECT_TRUE(pipe.send({"EXEC"}) && pipe.flush());
    EXPECT_EQ(pipe.refused(), 2u);
    EXPECT_EQ(pipe.first_refusal(), "ERR one (EXEC)");
}

TEST_F(CommandPipeTest, LogsInOnlyWithAPassword) {
    CommandPipe pipe(connect("+OK\r\n-WRONGPASS no\r\n"));
    EXPECT_TRUE(pipe.log_in({"ann", ""}));
    EXPECT_TRUE(pipe.log_in({"", "one"}));
    EXPECT_EQ(error_of(pipe.log_in({"ann", "two"})), "WRONGPASS no");
    EXPECT_EQ(commands(), "AUTH one;AUTH ann two;");
}

TEST_F(CommandPipeTest, SelectsUnlessItKnowsThatTheDatabaseIsSelected) {
    CommandPipe pipe(connect("-ERR no\r\n+OK\r\n+OK\r\n+OK\r\n"));
    EXPECT_FALSE(pipe.select(99));
    for (const int db : {0, 3, 3}) EXPECT_TRUE(pipe.select(db));
    EXPECT_TRUE(pipe.send({"select", "4"}));
    EXPECT_TRUE(pipe.select(3));
    EXPECT_EQ(commands(), "SELECT 99;SELECT 3;select 4;SELECT 3;");
}

TEST_F(CommandPipeTest, AnExchangeKeepsTheRepliesBeforeItsTimeout) {
    const std::string replies = ":1\r\n:2\r\n";
    for (size_t cut = 0; cut < replies.size(); ++cut) {
        CommandPipe pipe(connect(replies.substr(0, cut)));
        pipe.add({"INCR", "k"});
        pipe.add({"INCR", "k"});
        const auto answers = pipe.exchange({});
        EXPECT_EQ(answers.replies.size(), cut / 4);
        EXPECT_EQ(answers.failure, CommandPipe::Answers::Failure::reading);
        pipe.add({"PING"});
        EXPECT_EQ(pipe.exchange({}).failure, CommandPipe::Answers::Failure::writing);
    }
}

TEST_F(CommandPipeTest, BoundsAReply) {
    CommandPipe pipe(connect("$999999\r\n" + std::string(200, 'x')), 100);
    EXPECT_EQ(error_of(pipe.ask({"PING"})), "the server's reply is too large");
}

TEST(InfoNumber, MatchesWholeNames) {
    constexpr std::string_view kInfo = "# Memory\r\nmax_used:1\r\nused_peak:2\r\nused:-3\r\n";
    EXPECT_EQ(info_number(kInfo, "used"), -3);
    EXPECT_EQ(info_number(kInfo, "peak"), 0);
}

}  // namespace
}  // namespace torc
