#include "server/io/poller.h"

#include <sys/epoll.h>
#include <sys/eventfd.h>

#include <algorithm>
#include <boost/container/static_vector.hpp>
#include <cerrno>
#include <system_error>
#include <utility>

#include "base/check.h"

namespace torc {
namespace {

constexpr uint64_t kSharedTag = 1;  // in the address of a SharedSocket
/// More sockets in one serve() would make the first of them wait too long for its reply.
constexpr size_t kSocketsPerServe = 256;

template <class T>
using PerTransfer = boost::container::static_vector<T, SocketBatch::kMaxTransfers>;

bool is_transient(ssize_t result) {
    return result == -EAGAIN || result == -EINTR;
}

}  // namespace

// ---- one socket

bool PolledSocket::set_events(int operation, bool with_writable) {
    watches_writable_ = with_writable;
    epoll_event event{EPOLLET | EPOLLIN | EPOLLPRI | EPOLLRDHUP, {.ptr = this}};
    if (with_writable) event.events |= EPOLLOUT;
    return ::epoll_ctl(poller_.fd(), operation, fd_, &event) == 0;
}

bool PolledSocket::watch() {
    return set_events(EPOLL_CTL_ADD, false);
}

void PolledSocket::close() {
    if (fd_ < 0) return;
    poller_.forget(*this);
    (void)::epoll_ctl(poller_.fd(), EPOLL_CTL_DEL, fd_,
                      nullptr);  // a copy of the descriptor would keep it in
    ::close(std::exchange(fd_, -1));
}

void PolledSocket::read(std::span<char> into) {
    into_ = into;
    interest_ = Interest::read;
    enqueue_if_due();
}

void PolledSocket::await_readable() {
    interest_ = Interest::readable;
    enqueue_if_due();
}

ssize_t PolledSocket::read_now(std::span<char> into) {
    SocketTransfer transfer{fd_, into.data(), into.size()};
    poller_.batch_.receive({&transfer, 1});
    note_read(transfer.result, into.size());
    return transfer.result;
}

void PolledSocket::await_writable() {
    awaits_writable_ = true;
    // Also if it is watched already: the kernel then reports a socket that has room now.
    TORC_CHECK(set_events(EPOLL_CTL_MOD, true));
}

void PolledSocket::send_soon() {
    if (!std::exchange(is_sender_, true)) poller_.senders_.push_back(this);
}

void PolledSocket::note_events(uint32_t events) {
    constexpr uint32_t kBroken = EPOLLERR | EPOLLHUP;
    if ((events & (kBroken | EPOLLRDHUP | EPOLLPRI)) != 0) may_read_ = short_read_proves_nothing_ = true;
    if ((events & EPOLLIN) != 0) may_read_ = true;
    if ((events & (kBroken | EPOLLOUT)) != 0) {
        if (std::exchange(awaits_writable_, false))
            may_write_ = true;
        else if (watches_writable_)  // a Unix socket would report each read of its peer
            (void)set_events(EPOLL_CTL_MOD, false);
    }
    enqueue_if_due();
}

void PolledSocket::note_read(ssize_t result, size_t offered) {
    const bool is_short = result > 0 && static_cast<size_t>(result) < offered;
    if (result == -EAGAIN || (is_short && !short_read_proves_nothing_)) may_read_ = false;
}

void PolledSocket::enqueue_if_due() {
    if (is_due_ || fd_ < 0 || !(may_write_ || (may_read_ && interest_ != Interest::none))) return;
    is_due_ = true;
    is_served_first_ ? poller_.due_.push_front(this) : poller_.due_.push_back(this);
}

// ---- the set

Poller::Poller()
    : epoll_(::epoll_create1(EPOLL_CLOEXEC)), wake_event_(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {
    // Edge-triggered, each write to an eventfd is an event. So nobody has to read it.
    epoll_event event{EPOLLET | EPOLLIN, {.ptr = nullptr}};
    if (fd() < 0 || wake_event_.get() < 0 || ::epoll_ctl(fd(), EPOLL_CTL_ADD, wake_event_.get(), &event) != 0)
        throw std::system_error(errno, std::generic_category(), "creating an epoll set");
}

void Poller::poll(int timeout_ms) {
    epoll_event events[kSocketsPerServe];
    const int count = ::epoll_wait(fd(), events, kSocketsPerServe, timeout_ms);
    TORC_CHECK(count >= 0 || errno == EINTR);
    for (const epoll_event& event : std::span(events, static_cast<size_t>(std::max(count, 0)))) {
        if ((event.data.u64 & kSharedTag) != 0)
            shared_due_.push_back(
                reinterpret_cast<SharedSocket*>(static_cast<char*>(event.data.ptr) - kSharedTag));
        else if (auto* const socket = static_cast<PolledSocket*>(event.data.ptr))
            socket->note_events(event.events);
    }
}

bool Poller::watch_shared(int fd, SharedSocket& socket) const {
    // Only one of the sleeping threads wakes up, so a thread that is busy delays no connection.
    epoll_event event{EPOLLET | EPOLLIN | EPOLLEXCLUSIVE,
                      {.ptr = reinterpret_cast<char*>(&socket) + kSharedTag}};
    return ::epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, fd, &event) == 0;
}

void Poller::wake() const {
    TORC_CHECK(::eventfd_write(wake_event_.get(), 1) == 0);
}

void Poller::serve() {
    for (; !shared_due_.empty(); shared_due_.pop_back()) shared_due_.back()->on_connections();
    deliver();
    for (size_t left = std::min(due_.size(), kSocketsPerServe); left != 0 && !due_.empty();) {
        const size_t sockets = std::min({left, due_.size(), SocketBatch::kMaxTransfers});
        left -= sockets;
        read_some(sockets);
        deliver();
    }
}

/// Turns the first sockets of due_ into notices.
void Poller::read_some(size_t sockets) {
    PerTransfer<PolledSocket*> readers;
    PerTransfer<SocketTransfer> transfers;
    for (; sockets != 0; --sockets, due_.pop_front()) {
        PolledSocket& socket = *due_.front();
        socket.is_due_ = false;
        if (std::exchange(socket.may_write_, false)) notices_.push_back({&socket, Notice::Kind::writable});
        if (!socket.may_read_) continue;
        if (socket.interest_ == PolledSocket::Interest::read) {
            readers.push_back(&socket);
            transfers.push_back({socket.fd_, socket.into_.data(), socket.into_.size()});
        } else if (std::exchange(socket.interest_, PolledSocket::Interest::none) ==
                   PolledSocket::Interest::readable) {
            notices_.push_back({&socket, Notice::Kind::readable});
        }
    }
    batch_.receive({transfers.data(), transfers.size()});
    for (size_t i = 0; i < readers.size(); ++i) {
        PolledSocket& socket = *readers[i];
        socket.note_read(transfers[i].result, transfers[i].size);
        if (is_transient(transfers[i].result)) {
            socket.enqueue_if_due();
        } else {
            socket.interest_ = PolledSocket::Interest::none;
            notices_.push_back({&socket, Notice::Kind::read, transfers[i].result});
            if (readers.size() > 1 && transfers[i].result > 0)
                socket.user_.preview({socket.into_.data(), static_cast<size_t>(transfers[i].result)});
        }
    }
}

void Poller::deliver() {
    while (next_notice_ < notices_.size()) {
        const Notice notice = notices_[next_notice_++];
        if (notice.socket == nullptr) continue;
        SocketUser& user = notice.socket->user_;
        if (notice.kind == Notice::Kind::read)
            user.on_read(notice.result);
        else if (notice.kind == Notice::Kind::readable)
            user.on_readable();
        else
            user.on_writable();
    }
    notices_.clear();
    next_notice_ = 0;
}

void Poller::flush() {
    for (size_t done = 0; done < senders_.size();) {
        const size_t end = std::min(senders_.size(), done + SocketBatch::kMaxTransfers);
        send_some(done, end);
        done = end;
    }
    senders_.clear();
}

void Poller::send_some(size_t begin, size_t end) {
    PerTransfer<size_t> places;
    PerTransfer<SocketTransfer> transfers;
    for (size_t place = begin; place < end; ++place) {
        if (senders_[place] == nullptr) continue;
        const std::string_view bytes = senders_[place]->user_.bytes_to_send();
        places.push_back(place);
        transfers.push_back({senders_[place]->fd_, const_cast<char*>(bytes.data()), bytes.size()});
    }
    batch_.send({transfers.data(), transfers.size()});
    for (size_t i = 0; i < places.size(); ++i) {
        PolledSocket* const socket = std::exchange(senders_[places[i]], nullptr);
        if (socket == nullptr) continue;
        socket->is_sender_ = false;
        socket->user_.on_sent(is_transient(transfers[i].result) ? 0 : transfers[i].result, transfers[i].size);
    }
}

void Poller::forget(PolledSocket& socket) {
    if (socket.is_due_) std::erase(due_, &socket);
    if (socket.is_sender_) std::ranges::replace(senders_, &socket, static_cast<PolledSocket*>(nullptr));
    for (Notice& notice : notices_)
        if (notice.socket == &socket) notice.socket = nullptr;
}

}  // namespace torc
