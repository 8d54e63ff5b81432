#include "client/server_socket.h"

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
#include "base/io/source_address.h"
#include "client/name_lookup.h"

namespace torc {
namespace {

constexpr size_t kTlsChunkBytes = 64 << 10;
constexpr ServerSocket::Time kConnectTimeout{10'000}, kWaitSlice{1000};
constexpr std::string_view kClosedByPeer = "the other side closed it";

std::unexpected<Error> connection_lost(std::string_view why) {
    return fail(ErrorKind::io, fmt::format("the connection was lost: {}", why));
}

}  // namespace

Alarm::Alarm() : fd_(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {
    TORC_CHECK(fd_.get() >= 0);
}

void Alarm::ring() {
    const uint64_t one = 1;
    (void)!::write(fd_.get(), &one, sizeof one);
}

void Alarm::wait(std::chrono::milliseconds timeout) {
    pollfd bell{fd_.get(), POLLIN, 0};
    uint64_t rings = 0;
    if (::poll(&bell, 1, static_cast<int>(timeout.count())) > 0)
        (void)!::read(fd_.get(), &rings, sizeof rings);
}

std::string ServerAddress::host() const {
    const std::string host = host_and_port.substr(0, host_and_port.rfind(':'));
    return host.starts_with('[') && host.ends_with(']') ? host.substr(1, host.size() - 2) : host;
}

Result<ServerSocket> connect_to(const ServerAddress& address, ServerSocket::Time timeout,
                                const Alarm* alarm) {
    const std::string& text = address.host_and_port;
    const size_t colon = text.rfind(':');
    if (colon == std::string::npos || colon == 0 || colon + 1 == text.size())
        return fail(ErrorKind::invalid, fmt::format("'{}' is not HOST:PORT", text));
    auto socket = ServerSocket::connect(address.host(), text.substr(colon + 1),
                                        {address.tls, std::min(timeout, kConnectTimeout), alarm});
    if (!socket) return fail(socket.error().kind, fmt::format("{}: {}", text, socket.error().message));
    socket->clear_alarm();
    return socket;
}

Result<ServerSocket> ServerSocket::connect(const std::string& host, const std::string& port,
                                           const ConnectOptions& options) {
    const auto lookup = NameLookup::start(host, port);
    if (!lookup->wait(options.alarm != nullptr ? options.alarm->fd() : -1))
        return fail(ErrorKind::io, "the lookup of its name was interrupted");
    const auto found = lookup->addresses();
    if (!found) return fail(found.error());
    int error = 0;
    for (const addrinfo* one = *found; one != nullptr; one = one->ai_next) {
        const int fd = ::socket(one->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
        error = fd < 0 || !bind_to_source_address(fd) ? errno : 0;
        if (error == 0 && ::connect(fd, one->ai_addr, one->ai_addrlen) != 0) error = errno;
        ServerSocket socket(OwnedFd{fd});
        socket.alarm_ = options.alarm;
        socket.timeout_ = options.timeout;
        if (error == EINPROGRESS) error = socket.finish_connecting();
        if (error != 0) continue;
        const int on = 1;
        ::setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
        if (options.tls) {
            socket.tls_ = std::make_unique<TlsChannel>(options.tls, host);
            if (const auto shaken = socket.shake_hands(); !shaken)
                return fail(ErrorKind::refused, "the TLS handshake failed: " + shaken.error().message);
        }
        socket.timeout_ = kNoTimeout;
        return socket;
    }
    return fail(ErrorKind::refused, std::strerror(error));
}

/// Returns 0 or an errno.
int ServerSocket::finish_connecting() {
    if (!wait_for(POLLOUT)) return ETIMEDOUT;
    int error = 0;
    socklen_t size = sizeof error;
    ::getsockopt(fd_.get(), SOL_SOCKET, SO_ERROR, &error, &size);
    return error;
}

Result<void> ServerSocket::shake_hands() {
    while (tls_->shake_hands() == TlsChannel::State::handshake) {
        if (auto sent = send_encrypted(); !sent) return sent;
        if (!wait_for(POLLIN)) return fail(ErrorKind::io, "no answer in time");
        if (const auto got = receive_encrypted(); !got) return fail(got.error());
    }
    Result<void> sent = send_encrypted();
    if (tls_->state() == TlsChannel::State::open) return sent;
    return fail(ErrorKind::refused, tls_->failure());
}

/// Sends close_notify if the socket has room for it.
ServerSocket::~ServerSocket() {
    if (!tls_) return;
    tls_->say_goodbye();
    timeout_ = Time(0);
    (void)send_encrypted();
}

void ServerSocket::shut_down() const {
    ::shutdown(fd_.get(), SHUT_RDWR);
}

ServerSocket::Polled ServerSocket::poll(short events, Time max_wait) const {
    pollfd both[] = {{fd_.get(), events, 0}, {alarm_ != nullptr ? alarm_->fd() : -1, POLLIN, 0}};
    const int ready = ::poll(both, 2, static_cast<int>(max_wait.count()));
    if (ready <= 0) return ready == 0 ? Polled::timeout : Polled::signal;
    return both[0].revents != 0 ? Polled::ready : Polled::alarm;
}

bool ServerSocket::wait_for(short events) {
    for (Time waited{0};;) {
        const Time slice = std::min(kWaitSlice, timeout_ - waited);
        const Polled polled = poll(events, slice);
        if (polled == Polled::ready) return true;
        if (polled == Polled::signal) continue;
        waited += slice;
        if (polled == Polled::alarm || waited >= timeout_ || (keeps_waiting_ && !keeps_waiting_(waited)))
            break;
    }
    has_timed_out_ = true;
    return false;
}

Result<size_t> ServerSocket::read(std::span<char> into) {
    while (true) {
        if (auto got = read_available(into); !got || *got != 0) return got;
        if (!wait_for(POLLIN)) return connection_lost(std::strerror(ETIMEDOUT));
    }
}

Result<size_t> ServerSocket::try_read(std::span<char> into, Time max_wait) {
    if (auto got = read_available(into); !got || *got != 0) return got;
    return poll(POLLIN, max_wait) == Polled::ready ? read_available(into) : 0;
}

Result<size_t> ServerSocket::read_available(std::span<char> into) {
    if (!tls_) return receive(into);
    while (decrypted_.empty()) {
        const TlsChannel::State state = tls_->open(decrypted_);
        if (auto sent = send_encrypted(); !sent) return fail(sent.error());
        if (!decrypted_.empty()) break;
        if (state != TlsChannel::State::open)
            return connection_lost(state == TlsChannel::State::ended ? kClosedByPeer : tls_->failure());
        if (auto got = receive_encrypted(); !got || *got == 0) return got;
    }
    const size_t bytes = std::min(into.size(), decrypted_.size());
    std::memcpy(into.data(), decrypted_.data(), bytes);
    decrypted_.consume(bytes);
    return bytes;
}

Result<size_t> ServerSocket::receive(std::span<char> into) {
    const ssize_t got = ::recv(fd_.get(), into.data(), into.size(), MSG_DONTWAIT);
    if (got > 0) return static_cast<size_t>(got);
    if (got < 0 && (errno == EAGAIN || errno == EINTR)) return 0;
    return connection_lost(got == 0 ? kClosedByPeer : std::strerror(errno));
}

Result<size_t> ServerSocket::receive_encrypted() {
    auto got = receive({tls_->incoming().prepare(kTlsChunkBytes), kTlsChunkBytes});
    if (got) tls_->incoming().commit(*got);
    return got;
}

Result<void> ServerSocket::write(std::string_view bytes) {
    if (!tls_) return send(bytes);
    for (size_t at = 0; at < bytes.size(); at += kTlsChunkBytes) {
        tls_->seal(bytes.substr(at, kTlsChunkBytes));
        if (auto sent = send_encrypted(); !sent) return sent;
    }
    return {};
}

Result<void> ServerSocket::send(std::string_view bytes) {
    while (!bytes.empty()) {
        const ssize_t sent = ::send(fd_.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
        if (sent > 0) {
            bytes.remove_prefix(static_cast<size_t>(sent));
            continue;
        }
        if (errno != EAGAIN && errno != EINTR) return connection_lost(std::strerror(errno));
        if (!wait_for(POLLOUT)) return connection_lost("the peer accepts no more data");
    }
    return {};
}

Result<void> ServerSocket::send_encrypted() {
    auto sent = send(tls_->outgoing().view());
    tls_->outgoing().clear();
    return sent;
}

}  // namespace torc
