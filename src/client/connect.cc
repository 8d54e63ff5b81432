#include "client/connect.h"

#include <fmt/format.h>
#include <netdb.h>
#include <sys/socket.h>

#include <cerrno>
#include <cstring>
#include <memory>

namespace torc {

namespace {

constexpr int kConnectSeconds = 10;

Result<OwnedFd> connect_plain(const std::string& address) {
    const size_t colon = address.rfind(':');
    if (colon == std::string::npos || colon == 0 || colon + 1 == address.size())
        return fail(ErrorKind::invalid, fmt::format("'{}' is not HOST:PORT", address));
    std::string host = address.substr(0, colon);
    if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
    addrinfo hints{};
    hints.ai_socktype = SOCK_STREAM;
    addrinfo* found = nullptr;
    if (const int error = getaddrinfo(host.c_str(), address.c_str() + colon + 1, &hints, &found); error != 0)
        return fail(ErrorKind::not_found, fmt::format("{}: {}", address, gai_strerror(error)));
    const std::unique_ptr<addrinfo, decltype(&freeaddrinfo)> owner(found, freeaddrinfo);
    for (const addrinfo* one = found; one != nullptr; one = one->ai_next) {
        OwnedFd socket{::socket(one->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0)};
        if (socket.get() < 0) continue;
        set_timeouts(socket.get(), kConnectSeconds);
        if (::connect(socket.get(), one->ai_addr, one->ai_addrlen) != 0) continue;
        set_timeouts(socket.get(), 0);
        return socket;
    }
    return fail(ErrorKind::refused,
                fmt::format("{}: {}", address, std::strerror(errno == EINPROGRESS ? ETIMEDOUT : errno)));
}

}  // namespace

void set_timeouts(int fd, int seconds) {
    const timeval longest{seconds, 0};
    for (const int which : {SO_RCVTIMEO, SO_SNDTIMEO})
        ::setsockopt(fd, SOL_SOCKET, which, &longest, sizeof longest);
}

Result<ServerConnection> connect_to(const ServerAddress& address) {
    auto socket = connect_plain(address.host_and_port);
    if (!socket) return fail(socket.error());
    if (!address.tls) return ServerConnection(std::move(*socket));
    auto relay = TlsRelay::begin(std::move(*socket), address.tls, address.tls_name);
    if (!relay)
        return fail(relay.error().kind, fmt::format("{}: {}", address.host_and_port, relay.error().message));
    return ServerConnection(std::move(*relay));
}

}  // namespace torc
