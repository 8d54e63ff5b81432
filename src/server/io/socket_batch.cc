#include "server/io/socket_batch.h"

#include <liburing.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "base/check.h"
#include "base/io/log.h"

namespace torc {
namespace {

/// io_uring has 32 bits for a size.
constexpr size_t kMaxTransferBytes = size_t{1} << 30;
constexpr int kSendFlags = MSG_DONTWAIT | MSG_NOSIGNAL;

}  // namespace

SocketBatch::SocketBatch() = default;
SocketBatch::~SocketBatch() = default;

void SocketBatch::RingCloser::operator()(io_uring* ring) const {
    io_uring_queue_exit(ring);
    delete ring;
}

Result<void> SocketBatch::open_ring() {
    // The first two flags spare the kernel its locks. Kernels that know them also honour MSG_DONTWAIT.
    constexpr unsigned kFlags =
        IORING_SETUP_SINGLE_ISSUER | IORING_SETUP_DEFER_TASKRUN | IORING_SETUP_SUBMIT_ALL;
    auto ring = std::make_unique<io_uring>();
    if (const int error = io_uring_queue_init(kMaxTransfers, ring.get(), kFlags); error != 0)
        return fail(ErrorKind::refused, std::strerror(-error));
    ring_.reset(ring.release());
    return {};
}

void SocketBatch::run(Direction direction, std::span<SocketTransfer> transfers) {
    if (ring_ != nullptr && transfers.size() > 1)
        transfers = transfers.subspan(run_in_ring(direction, transfers));
    for (SocketTransfer& one : transfers) {
        one.result = direction == Direction::send ? ::send(one.fd, one.bytes, one.size, kSendFlags)
                                                  : ::recv(one.fd, one.bytes, one.size, MSG_DONTWAIT);
        if (one.result < 0) one.result = -errno;
    }
}

/// Returns how many of the leading transfers were done. If the kernel refuses some, the ring is given up.
size_t SocketBatch::run_in_ring(Direction direction, std::span<SocketTransfer> transfers) {
    TORC_CHECK(transfers.size() <= kMaxTransfers);
    for (SocketTransfer& one : transfers) {
        io_uring_sqe* const request = io_uring_get_sqe(ring_.get());
        const size_t size = std::min(one.size, kMaxTransferBytes);
        if (direction == Direction::send)
            io_uring_prep_send(request, one.fd, one.bytes, size, kSendFlags);
        else
            io_uring_prep_recv(request, one.fd, one.bytes, size, MSG_DONTWAIT);
        io_uring_sqe_set_data(request, &one);
    }
    const int submitted = io_uring_submit(ring_.get());
    const auto taken = static_cast<size_t>(std::max(submitted, 0));
    for (size_t i = 0; i < taken; ++i) {
        io_uring_cqe* completion = nullptr;  // it is there already, so this makes no system call
        while (const int error = io_uring_wait_cqe(ring_.get(), &completion)) TORC_CHECK(error == -EINTR);
        static_cast<SocketTransfer*>(io_uring_cqe_get_data(completion))->result = completion->res;
        io_uring_cqe_seen(ring_.get(), completion);
    }
    if (taken < transfers.size()) {
        log_warning("io_uring refused a request ({}). This thread now makes a system call for each socket",
                    std::strerror(submitted < 0 ? -submitted : EAGAIN));
        ring_.reset();
    }
    return taken;
}

}  // namespace torc
