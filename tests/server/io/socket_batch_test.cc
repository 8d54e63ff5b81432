#include "server/io/socket_batch.h"

#include <gtest/gtest.h>
#include <sys/socket.h>

#include <array>
#include <string>
#include <vector>

#include "base/owned_fd.h"

namespace torc {
namespace {

/// The parameter: whether io_uring is used.
class SocketBatchTest : public testing::TestWithParam<bool> {
  protected:
    void SetUp() override {
        if (!GetParam()) return;
        if (const auto opened = batch_.open_ring(); !opened)
            GTEST_SKIP() << "no io_uring here: " << opened.error().message;
    }
    /// A transfer on a new connection, whose other end is peers_.back().
    SocketTransfer connected(std::string& bytes) {
        int ends[2];
        EXPECT_EQ(::socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
        own_.emplace_back(ends[0]);
        peers_.emplace_back(ends[1]);
        return {ends[0], bytes.data(), bytes.size()};
    }

    SocketBatch batch_;
    std::vector<OwnedFd> own_, peers_;
};

TEST_P(SocketBatchTest, EachReceiveHasItsOwnResultAndNoneWaits) {
    std::string data(8, '.'), silent(8, '.'), ended(8, '.');
    std::array transfers{connected(silent), connected(data), connected(ended), SocketTransfer{}};
    ASSERT_EQ(::send(peers_[1].get(), "abc", 3, 0), 3);
    peers_.pop_back();
    batch_.receive(transfers);
    EXPECT_EQ(transfers[0].result, -EAGAIN);
    EXPECT_EQ(transfers[1].result, 3);
    EXPECT_EQ(transfers[2].result, 0);
    EXPECT_EQ(transfers[3].result, -EBADF);
    EXPECT_EQ(data, "abc.....");

    // The receive that found nothing has not stayed behind to take these bytes.
    ASSERT_EQ(::send(peers_[0].get(), "late", 4, 0), 4);
    batch_.receive(std::span(transfers).first(2));
    EXPECT_EQ(transfers[0].result, 4);
    EXPECT_EQ(transfers[1].result, -EAGAIN);
}

TEST_P(SocketBatchTest, ASendTakesWhatFitsAndRaisesNoSignal) {
    std::string large(16 << 20, 'x'), small = "ok";
    std::array transfers{connected(large), connected(small), connected(small)};
    peers_.pop_back();
    batch_.send(transfers);
    EXPECT_GT(transfers[0].result, 0);
    EXPECT_LT(transfers[0].result, std::ssize(large));
    EXPECT_EQ(transfers[1].result, 2);
    EXPECT_EQ(transfers[2].result, -EPIPE);
    batch_.send(transfers);
    EXPECT_EQ(transfers[0].result, -EAGAIN);
}

TEST_P(SocketBatchTest, FullBatchesFollowEachOther) {
    std::string byte = "x";
    std::vector<SocketTransfer> transfers(SocketBatch::kMostTransfers);
    for (SocketTransfer& transfer : transfers) transfer = connected(byte);
    for (int round = 0; round < 5; ++round) batch_.send(transfers);
    for (const OwnedFd& peer : peers_) {
        char bytes[16];
        EXPECT_EQ(::recv(peer.get(), bytes, sizeof bytes, MSG_DONTWAIT), 5);
    }
}

INSTANTIATE_TEST_SUITE_P(Ring, SocketBatchTest, testing::Bool());

}  // namespace
}  // namespace torc
