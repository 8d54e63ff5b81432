#include "client/command_pipe.h"

#include <gtest/gtest.h>
#include <sys/socket.h>

#include "base/io/owned_fd.h"

namespace torc {
namespace {

/// Both ends of a connection; the other one answers with what it's told, and goes.
class CommandPipeTest : public testing::Test {
  protected:
    CommandPipeTest() {
        int ends[2];
        EXPECT_EQ(::socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
        ours_ = OwnedFd(ends[0]);
        theirs_ = OwnedFd(ends[1]);
    }
    void answer(std::string_view replies) {
        EXPECT_EQ(::send(theirs_.get(), replies.data(), replies.size(), 0),
                  static_cast<ssize_t>(replies.size()));
    }

    OwnedFd ours_, theirs_;
};

TEST_F(CommandPipeTest, AsksSeveralBehindWhatWasSent) {
    CommandPipe pipe(ours_.get());
    answer("+OK\r\n:1\r\n-ERR no\r\n");
    EXPECT_TRUE(pipe.send({"SET", "k", "v"}));
    const auto replies = pipe.ask_together({{"DBSIZE"}, {"NOSUCH"}});
    ASSERT_TRUE(replies);
    EXPECT_EQ(*replies, (std::vector<std::string>{":1\r\n", "-ERR no\r\n"}));
    EXPECT_EQ(pipe.refused(), 0u);
}

TEST_F(CommandPipeTest, CountsWhatIsRefused) {
    CommandPipe pipe(ours_.get());
    answer("+OK\r\n-ERR no\r\n*2\r\n$3\r\nabc\r\n*1\r\n:1\r\n-ERR never\r\n$-1\r\n");
    std::vector<std::string> refusals;
    pipe.on_refusal([&](std::string_view text) { refusals.emplace_back(text); });
    for (int i = 0; i < 5; ++i) EXPECT_TRUE(pipe.send({"SET", "k\n" + std::to_string(i), "v"}));
    EXPECT_TRUE(pipe.flush());
    EXPECT_EQ(pipe.sent(), 5u);
    EXPECT_EQ(pipe.refused(), 2u);
    EXPECT_EQ(pipe.first_refusal(), R"(ERR no (SET "k\n1"))");
    EXPECT_EQ(refusals.back(), R"(ERR never (SET "k\n3"))");
    char sent[13];
    EXPECT_EQ(::recv(theirs_.get(), sent, sizeof sent, 0), 13);
    EXPECT_EQ(std::string_view(sent, sizeof sent), "*3\r\n$3\r\nSET\r\n");
}

TEST_F(CommandPipeTest, NamesARefusedCommandOfAnyBatch) {
    CommandPipe pipe(ours_.get());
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
    CommandPipe pipe(ours_.get());
    ::shutdown(theirs_.get(), SHUT_WR);  // waiting for a reply is an error
    for (int i = 1; i < 2000; ++i) ASSERT_TRUE(pipe.send({"PING"}));
    char first = 0;
    EXPECT_EQ(::recv(theirs_.get(), &first, 1, MSG_DONTWAIT), 1);
    EXPECT_FALSE(pipe.send({"PING"}));
}

TEST_F(CommandPipeTest, AsksForOneReply) {
    CommandPipe pipe(ours_.get());
    answer("$5\r\nhello\r\n");
    EXPECT_EQ(*pipe.ask({"GET", "k"}), "$5\r\nhello\r\n");
}

TEST_F(CommandPipeTest, AClosedConnectionIsAnError) {
    CommandPipe pipe(ours_.get());
    answer("+O");
    EXPECT_TRUE(pipe.send({"PING"}));
    ::shutdown(theirs_.get(), SHUT_WR);
    const auto done = pipe.flush();
    ASSERT_FALSE(done);
    EXPECT_NE(done.error().message.find("closed"), std::string::npos);
}

}  // namespace
}  // namespace torc
