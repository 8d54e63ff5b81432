#include "server/io/poller.h"

#include <gtest/gtest.h>
#include <sys/socket.h>

#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <utility>

namespace torc {
namespace {

/// Reads four bytes at a time, and notes what it is told.
struct NotingUser final : SocketUser {
    NotingUser(Poller& poller, int own_end, int peer_end) : socket(poller, own_end, *this), peer(peer_end) {
        EXPECT_TRUE(socket.watch());
        socket.read(buffer);
    }
    void peer_sends(std::string_view bytes) const {
        EXPECT_EQ(::send(peer.get(), bytes.data(), bytes.size(), 0), std::ssize(bytes));
    }

    void preview(std::string_view bytes) override { previewed += bytes; }
    void on_read(ssize_t result) override {
        noted += result > 0 ? std::string(buffer, static_cast<size_t>(result)) + "|" : "end";
        if (after_read) after_read();
        if (result > 0 && reads_on) socket.read(buffer);
    }
    void on_readable() override { noted += "readable|"; }
    void on_writable() override { noted += "writable|"; }
    std::string_view bytes_to_send() override { return output; }
    void on_sent(ssize_t result, size_t) override { output.erase(0, static_cast<size_t>(result)); }

    PolledSocket socket;
    OwnedFd peer;
    char buffer[4] = {};
    std::string noted, previewed, output;
    bool reads_on = true;
    std::function<void()> after_read;
};

class PollerTest : public testing::Test {
  protected:
    void SetUp() override { (void)poller_.batch().open_ring(); }
    NotingUser& connect() {
        int ends[2];
        EXPECT_EQ(::socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
        return *users_.emplace_back(std::make_unique<NotingUser>(poller_, ends[0], ends[1]));
    }
    void turn() {
        poller_.poll();
        poller_.serve();
        poller_.flush();
    }

    Poller poller_;
    std::vector<std::unique_ptr<NotingUser>> users_;
};

TEST_F(PollerTest, ASocketThatIsServedFirstIsReadInEachTurn) {
    for (int i = 0; i < 400; ++i) connect().peer_sends("abcdefghijkl");
    NotingUser& link = connect();
    link.socket.serve_first();
    link.reads_on = false;
    link.peer_sends("111122223333");
    poller_.poll();
    for (const std::string expected : {"1111|", "2222|", "3333|"}) {
        turn();
        EXPECT_EQ(std::exchange(link.noted, {}), expected);
        link.socket.read(link.buffer);
    }
}

TEST_F(PollerTest, OnlyAFullReadIsFollowedByAnotherAndThatInTheNextTurn) {
    NotingUser& user = connect();
    user.peer_sends("abcdef");
    turn();
    EXPECT_EQ(user.noted, "abcd|");
    EXPECT_TRUE(poller_.has_work());
    turn();
    EXPECT_EQ(user.noted, "abcd|ef|");
    EXPECT_FALSE(poller_.has_work());
}

TEST_F(PollerTest, SocketsThatAreReadTogetherAreAllPreviewedFirst) {
    NotingUser &first = connect(), &second = connect();
    first.peer_sends("one");
    turn();
    EXPECT_EQ(first.previewed, "");
    first.peer_sends("ab");
    second.peer_sends("cd");
    first.after_read = second.after_read = [&] { EXPECT_EQ(first.previewed + second.previewed, "abcd"); };
    turn();
    EXPECT_EQ(first.noted + second.noted, "one|ab|cd|");
}

TEST_F(PollerTest, EachWakeEndsASleepAndSoDoesInput) {
    constexpr int kForever = -1;
    NotingUser& user = connect();
    for (int i = 0; i < 3; ++i) {
        std::jthread waker([this] { poller_.wake(); });
        poller_.poll(kForever);
    }
    EXPECT_FALSE(poller_.has_work());
    std::jthread sender([&] { user.peer_sends("ab"); });
    // The kernel may interrupt a sleep, for example when it frees the ring of an earlier test.
    while (!poller_.has_work()) poller_.poll(kForever);
    poller_.serve();
    EXPECT_EQ(user.noted, "ab|");
}

TEST_F(PollerTest, AReadThatFindsNothingWaitsForMore) {
    NotingUser& user = connect();
    user.peer_sends("abcd");
    turn();
    turn();
    EXPECT_FALSE(poller_.has_work());
    user.peer_sends("e");
    turn();
    EXPECT_EQ(user.noted, "abcd|e|");
}

TEST_F(PollerTest, TheEndIsSeenBehindAShortRead) {
    NotingUser& user = connect();
    user.peer_sends("ab");
    ::shutdown(user.peer.get(), SHUT_WR);
    turn();
    turn();
    EXPECT_EQ(user.noted, "ab|end");
}

TEST_F(PollerTest, InputThatCameDuringAPauseIsNotForgotten) {
    NotingUser& user = connect();
    user.reads_on = false;
    user.peer_sends("a");
    turn();
    user.peer_sends("b");
    turn();
    EXPECT_FALSE(poller_.has_work());
    user.socket.await_readable();
    turn();
    user.socket.read(user.buffer);
    turn();
    EXPECT_EQ(user.noted, "a|readable|b|");
}

TEST_F(PollerTest, ASocketThatIsClosedAfterItsReadIsNotCalled) {
    NotingUser &first = connect(), &second = connect();
    first.after_read = [&] {
        second.socket.send_soon();
        users_.pop_back();
    };
    second.after_read = [] { ADD_FAILURE(); };
    first.peer_sends("a");
    second.peer_sends("b");
    turn();
    EXPECT_EQ(first.noted, "a|");
}

TEST_F(PollerTest, AnInnerTurnServesWhatTheOuterOneHasRead) {
    NotingUser &slow = connect(), &same_batch = connect(), &later = connect();
    slow.after_read = [&] {
        later.peer_sends("c");
        turn();
        EXPECT_EQ(same_batch.noted + later.noted, "b|c|");
    };
    slow.peer_sends("a");
    same_batch.peer_sends("b");
    turn();
    EXPECT_EQ(slow.noted + same_batch.noted + later.noted, "a|b|c|");
}

TEST_F(PollerTest, MoreSocketsThanOneBatchAreAllServed) {
    for (size_t i = 0; i < 2 * SocketBatch::kMaxTransfers + 1; ++i) {
        NotingUser& user = connect();
        user.output = "reply";
        user.after_read = [&user] { user.socket.send_soon(); };
        user.peer_sends("a");
    }
    turn();
    for (const auto& user : users_) EXPECT_EQ(user->noted + user->output, "a|");
}

TEST_F(PollerTest, AFullSocketIsReportedOnceWhenItHasRoom) {
    NotingUser& user = connect();
    user.output.assign(4 << 20, 'x');
    user.socket.send_soon();
    poller_.flush();
    ASSERT_FALSE(user.output.empty());
    user.socket.await_writable();
    turn();
    EXPECT_EQ(user.noted, "");
    std::string sink(64 << 10, '\0');
    while (::recv(user.peer.get(), sink.data(), sink.size(), MSG_DONTWAIT) > 0) turn();
    EXPECT_EQ(user.noted, "writable|");
}

}  // namespace
}  // namespace torc
