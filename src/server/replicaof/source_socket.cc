#include "server/replicaof/source_socket.h"

#include <fmt/format.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <memory>

#include "base/check.h"

namespace torc {
namespace {

constexpr size_t kSealedBytes = 64 << 10;

std::unexpected<Error> gone(std::string_view why) {
    return fail(ErrorKind::io, fmt::format("the connection was lost: {}", why));
}

/// True when `events` have come to the socket; the alarm keeps ringing.
bool wait_for(int fd, short events, int alarm, SourceSocket::Time longest) {
    pollfd both[] = {{fd, events, 0}, {alarm, POLLIN, 0}};
    int ready = 0;
    do {
        ready = ::poll(both, 2, static_cast<int>(longest.count()));
    } while (ready < 0 && errno == EINTR);
    return ready > 0 && both[0].revents != 0;
}

/// 0, or what the system says went wrong.
int connect_one(int fd, const addrinfo& to, int alarm, SourceSocket::Time longest) {
    if (::connect(fd, to.ai_addr, to.ai_addrlen) == 0) return 0;
    if (errno != EINPROGRESS) return errno;
    if (!wait_for(fd, POLLOUT, alarm, longest)) return ETIMEDOUT;
    int error = 0;
    socklen_t size = sizeof error;
    ::getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size);
    return error;
}

}  // namespace

Alarm::Alarm() : fd_(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {
    TORC_CHECK(fd_.get() >= 0);
}

void Alarm::ring() {
    const uint64_t one = 1;
    (void)!::write(fd_.get(), &one, sizeof one);
}

void Alarm::wait(std::chrono::milliseconds longest) {
    pollfd bell{fd_.get(), POLLIN, 0};
    uint64_t rings = 0;
    if (::poll(&bell, 1, static_cast<int>(longest.count())) > 0)
        (void)!::read(fd_.get(), &rings, sizeof rings);
}

Result<SourceSocket> SourceSocket::connect(const std::string& host, int port, Time longest, Alarm& alarm,
                                           const std::shared_ptr<const TlsContext>& tls) {
    addrinfo hints{};
    hints.ai_socktype = SOCK_STREAM;
    addrinfo* found = nullptr;
    if (const int error = getaddrinfo(host.c_str(), std::to_string(port).c_str(), &hints, &found); error != 0)
        return fail(ErrorKind::not_found, gai_strerror(error));
    const std::unique_ptr<addrinfo, decltype(&freeaddrinfo)> owner(found, freeaddrinfo);
    int error = 0;
    for (const addrinfo* one = found; one != nullptr; one = one->ai_next) {
        OwnedFd fd{::socket(one->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0)};
        error = fd.get() < 0 ? errno : connect_one(fd.get(), *one, alarm.fd(), longest);
        if (error != 0) continue;
        const int on = 1;
        ::setsockopt(fd.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
        SourceSocket made(std::move(fd), alarm);
        if (!tls) return made;
        made.tls_ = std::make_unique<TlsChannel>(tls, host);
        if (auto shaken = made.shake_hands(longest); !shaken) return fail(shaken.error());
        return made;
    }
    return fail(ErrorKind::refused, std::strerror(error));
}

Result<void> SourceSocket::shake_hands(Time longest) {
    while (tls_->shake_hands() == TlsChannel::State::handshake) {
        if (auto sent = send_sealed(); !sent) return sent;
        const auto got = read_socket({tls_->incoming().prepare(kSealedBytes), kSealedBytes}, longest);
        if (!got) return fail(got.error());
        if (*got == 0) return fail(ErrorKind::refused, "the TLS handshake: no answer in time");
        tls_->incoming().commit(*got);
    }
    const Result<void> sent = send_sealed();
    if (tls_->state() == TlsChannel::State::open) return sent;
    return fail(ErrorKind::refused, "the TLS handshake: " + tls_->failure());
}

Result<void> SourceSocket::send_sealed(Time longest) {
    auto sent = write_socket(tls_->outgoing().view(), longest);
    tls_->outgoing().clear();
    return sent;
}

Result<size_t> SourceSocket::read(std::span<char> into, Time longest) {
    if (!tls_) return read_socket(into, longest);
    while (opened_.empty()) {
        const TlsChannel::State state = tls_->open(opened_);
        if (auto sent = send_sealed(); !sent) return fail(sent.error());
        if (!opened_.empty()) break;
        if (state != TlsChannel::State::open)
            return gone(state == TlsChannel::State::ended ? "the other side closed it" : tls_->failure());
        const auto got = read_socket({tls_->incoming().prepare(kSealedBytes), kSealedBytes}, longest);
        if (!got || *got == 0) return got;
        tls_->incoming().commit(*got);
    }
    const size_t bytes = std::min(into.size(), opened_.size());
    std::memcpy(into.data(), opened_.data(), bytes);
    opened_.consume(bytes);
    return bytes;
}

Result<void> SourceSocket::write(std::string_view bytes, Time longest) {
    if (!tls_) return write_socket(bytes, longest);
    tls_->seal(bytes);
    return send_sealed(longest);
}

Result<size_t> SourceSocket::read_socket(std::span<char> into, Time longest) {
    while (true) {
        const ssize_t got = ::recv(fd_.get(), into.data(), into.size(), MSG_DONTWAIT);
        if (got > 0) return static_cast<size_t>(got);
        if (got == 0) return gone("the other side closed it");
        if (errno != EAGAIN && errno != EINTR) return gone(std::strerror(errno));
        if (!wait_for(fd_.get(), POLLIN, alarm_->fd(), longest)) return 0;
    }
}

Result<void> SourceSocket::write_socket(std::string_view bytes, Time longest) {
    while (!bytes.empty()) {
        const ssize_t sent = ::send(fd_.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
        if (sent > 0) {
            bytes.remove_prefix(static_cast<size_t>(sent));
            continue;
        }
        if (errno != EAGAIN && errno != EINTR) return gone(std::strerror(errno));
        if (!wait_for(fd_.get(), POLLOUT, alarm_->fd(), longest))
            return gone("the peer accepts no more data");
    }
    return {};
}

}  // namespace torc
