#include "server/io/socket_batch.h"

#include <gtest/gtest.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>

#include <array>
#include <iostream>
#include <string>
#include <thread>
#include <vector>

#include "base/io/owned_fd.h"

namespace torc {
namespace {

/// The parameter: whether io_uring is used. Where the kernel refuses it, both runs test the plain system
/// calls.
class SocketBatchTest : public testing::TestWithParam<bool> {
  protected:
    void SetUp() override {
        if (!GetParam()) return;
        const auto opened = batch_.open_ring();
        has_ring_ = opened.has_value();
        if (!opened) std::cout << "Testing without io_uring: " << opened.error().message << '\n';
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
    bool has_ring_ = false;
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
    std::vector<SocketTransfer> transfers(SocketBatch::kMaxTransfers);
    for (SocketTransfer& transfer : transfers) transfer = connected(byte);
    for (int round = 0; round < 5; ++round) batch_.send(transfers);
    for (const OwnedFd& peer : peers_) {
        char bytes[16];
        EXPECT_EQ(::recv(peer.get(), bytes, sizeof bytes, MSG_DONTWAIT), 5);
    }
}

/// Makes a system call fail in this thread, as a container's profile does. False: the kernel has no such
/// filters.
bool forbid_in_this_thread(unsigned call, unsigned error) {
    sock_filter steps[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, call, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | error),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    const sock_fprog filter{std::size(steps), steps};
    return ::prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 &&
           ::prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter) == 0;
}

/// The parameter: whether the refusal comes only with the first transfer.
class RefusedRingTest : public SocketBatchTest {};

TEST_P(RefusedRingTest, EachByteIsSentOnceAllTheSame) {
    std::thread([this] {
        const bool is_late = GetParam();
        // qemu-user has no filters, but refuses io_uring by itself.
        if (SocketBatch().open_ring()) {
            ASSERT_TRUE(forbid_in_this_thread(is_late ? SYS_io_uring_enter : SYS_io_uring_setup,
                                              is_late ? ENOSYS : EPERM));
        }
        SocketBatch batch;
        EXPECT_EQ(batch.open_ring().has_value(), has_ring_);
        std::string byte = "x";
        std::array transfers{connected(byte), connected(byte)};
        batch.send(transfers);
        batch.send(transfers);
        for (const OwnedFd& peer : peers_) {
            char bytes[16];
            EXPECT_EQ(::recv(peer.get(), bytes, sizeof bytes, MSG_DONTWAIT), 2);
        }
    }).join();
}

INSTANTIATE_TEST_SUITE_P(Late, RefusedRingTest, testing::Bool());
INSTANTIATE_TEST_SUITE_P(Ring, SocketBatchTest, testing::Bool());

}  // namespace
}  // namespace torc
