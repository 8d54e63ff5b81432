// Receives from several sockets, or sends to them, with one system call.
//
// The calls go through io_uring, but nothing is asynchronous: each transfer is non-blocking and has ended
// when the call returns, so the kernel keeps no buffer and no socket. Without io_uring, and for a single
// transfer, they are recv() and send().
//
// Thread rule: the thread that calls open_ring(). Any thread may destroy the object.
#pragma once

#include <sys/types.h>

#include <cstddef>
#include <memory>
#include <span>

#include "base/result.h"

struct io_uring;

namespace torc {

struct SocketTransfer {
    int fd = -1;
    char* bytes = nullptr;
    size_t size = 0;
    ssize_t result = 0;  // bytes transferred, or a negative errno
};

class SocketBatch {
  public:
    /// The most transfers of one call.
    static constexpr size_t kMaxTransfers = 32;

    SocketBatch();
    ~SocketBatch();

    /// Fails before Linux 6.1 and where io_uring is forbidden, as in most containers. The object still works.
    Result<void> open_ring();

    void receive(std::span<SocketTransfer> transfers) { run(Direction::receive, transfers); }
    void send(std::span<SocketTransfer> transfers) { run(Direction::send, transfers); }

  private:
    enum class Direction : bool { receive, send };
    struct RingCloser {
        void operator()(io_uring* ring) const;
    };

    void run(Direction direction, std::span<SocketTransfer> transfers);
    size_t run_in_ring(Direction direction, std::span<SocketTransfer> transfers);

    std::unique_ptr<io_uring, RingCloser> ring_;
};

}  // namespace torc
