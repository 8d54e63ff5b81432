#include "server/io/listener.h"

#include <fmt/format.h>
#include <grp.h>
#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <string_view>
#include <utility>

#include "base/io/log.h"
#include "base/io/owned_fd.h"
#include "base/time.h"
#include "client/name_lookup.h"
#include "server/io/lookup_wait.h"
#include "server/io/poller.h"
#include "server/io/socket_facts.h"

namespace torc {
namespace {

/// Connections accepted before other work gets its turn.
constexpr int kAcceptsAtOnce = 32;
/// Rest after an error that trying again at once wouldn't cure (no descriptors, no memory).
constexpr std::chrono::milliseconds kAcceptRest{100};

std::unexpected<Error> fail_listening(std::string_view where, std::string_view step, int error,
                                      std::string_view remedy) {
    return fail(error == EADDRINUSE ? ErrorKind::busy : ErrorKind::refused,
                fmt::format("Could not listen on {}: {}: {}. {}", where, step, std::strerror(error), remedy));
}

/// An address that this machine doesn't have, as opposed to one that is taken or forbidden.
bool is_missing_address(int error) {
    return error == EADDRNOTAVAIL || error == EAFNOSUPPORT || error == EPROTONOSUPPORT ||
           error == ESOCKTNOSUPPORT || error == EPFNOSUPPORT || error == ENOPROTOOPT;
}

Result<void> give_socket_to_group(const std::string& path, const std::string& name) {
    const group* const found = ::getgrnam(name.c_str());
    if (found != nullptr && ::chown(path.c_str(), static_cast<uid_t>(-1), found->gr_gid) == 0) return {};
    const std::string why = found == nullptr ? "there is no such group" : std::strerror(errno);
    ::unlink(path.c_str());
    return fail(
        ErrorKind::refused,
        fmt::format("Could not give {} to the group {}: {}. Check `unixsocketgroup`", path, name, why));
}

/// The host that an entry of `bind` stands for.
std::string host_to_bind(const std::string& address) {
    const std::string host = address.starts_with('-') ? address.substr(1) : address;
    return host == "*" ? "0.0.0.0" : host == "::*" ? "::" : host;
}

std::unexpected<Error> fail_lookup(const std::string& address, const Listener::Options& options,
                                   const Error& error) {
    return fail(ErrorKind::invalid,
                fmt::format("Could not listen on {}:{}: {}. Check the `{}` directive", host_to_bind(address),
                            options.port, error.message, options.bind_directive));
}

}  // namespace

struct Listener::Door final : SharedSocket {
    Door(Listener& of, int fd)
        : listener(of), descriptor(of.context_.get_executor(), fd), rest(of.context_.get_executor()) {}
    /// Leaves a burst, and the retries after an error, to the context's thread.
    void on_connections() override {
        if (listener.accept_some(*this) != Backlog::empty)
            asio::post(listener.context_, [this] { listener.accept_all(*this); });
    }
    bool is_polled() const { return polled.get() >= 0; }
    bool is_open() const { return is_polled() || descriptor.is_open(); }
    int fd() { return is_polled() ? polled.get() : descriptor.native_handle(); }
    void close() {
        IoError ignored;
        rest.cancel();
        descriptor.close(ignored);
        // A poller's thread may still hold the socket for a moment, but its address must be free now.
        if (is_polled()) ::shutdown(polled.get(), SHUT_RDWR);
        polled = OwnedFd();
    }

    Listener& listener;
    Descriptor descriptor;
    OwnedFd polled;  // in place of `descriptor`, with which each connection would wake the context's thread
    LoopTimer rest;
    std::string unix_path;
    int keepalive_seconds = 0;  // that accepted connections inherit
    bool complained = false;
    bool awaited = false;
};

Listener::Listener(asio::io_context& context, Accepted accepted, std::function<int()> keepalive_seconds)
    : context_(context), accepted_(std::move(accepted)), keepalive_seconds_(std::move(keepalive_seconds)) {}

Listener::~Listener() {
    close();
}

Result<void> Listener::open(const Options& options) {
    const auto lookups = look_up(options);
    if (!lookups) return fail(lookups.error());
    if (auto done = open_all_tcp(options, *lookups); !done) return done;
    if (!options.unix_path.empty()) {
        if (auto done = open_unix(options); !done) return done;
    }
    if (!has_open_doors() && !options.may_be_none) {
        return fail(ErrorKind::invalid,
                    "Nothing to listen on: port is 0 (or no `bind` address exists here) and no unixsocket is "
                    "given. Set `port`, `tls-port` or `unixsocket`");
    }
    return {};
}

Result<void> Listener::move(const Options& options) {
    const bool stays = options.bind == opened_.bind && options.port == opened_.port;
    if (stays && (has_open_doors() || options.may_be_none)) return {};
    const auto lookups = look_up(options);
    if (!lookups) return fail(lookups.error());
    const Options before = opened_;
    const Lookups lookups_before = lookups_;
    close_tcp();  // first: an address that stays can't be opened a second time
    Result<void> moved = open_all_tcp(options, *lookups);
    if (moved && !has_open_doors() && !options.may_be_none) moved = fail(ErrorKind::invalid, "Nothing would be left to listen on");
    if (!moved) {
        close_tcp();
        (void)open_all_tcp(before, lookups_before);
    }
    if (started_) start();
    return moved;
}

Result<Listener::Lookups> Listener::look_up(const Options& options) {
    Lookups lookups;
    if (options.port == 0) return lookups;
    for (const std::string& address : options.bind)
        lookups.push_back(NameLookup::start(host_to_bind(address), std::to_string(options.port)));
    for (size_t i = 0; i < lookups.size(); ++i)
        if (const auto ended = await_lookup_or_stop_signal(*lookups[i]); !ended)
            return fail_lookup(options.bind[i], options, ended.error());
    return lookups;
}

Result<void> Listener::open_all_tcp(const Options& options, const Lookups& lookups) {
    opened_ = options;
    lookups_ = lookups;
    for (size_t i = 0; i < lookups.size(); ++i)
        if (auto done = open_tcp(options.bind[i], *lookups[i], options); !done) return done;
    return {};
}

Result<void> Listener::open_tcp(const std::string& address, const NameLookup& lookup,
                                const Options& options) {
    const bool optional = address.starts_with('-');
    const auto addresses = lookup.addresses();
    if (!addresses && optional) return {};
    if (!addresses) return fail_lookup(address, options, addresses.error());
    const addrinfo* const found = *addresses;
    for (const addrinfo* each = found; each != nullptr; each = each->ai_next) {
        bool is_repeated = false;  // as /etc/hosts may have it
        for (const addrinfo* before = found; before != each; before = before->ai_next)
            is_repeated |= before->ai_addrlen == each->ai_addrlen &&
                           std::memcmp(before->ai_addr, each->ai_addr, each->ai_addrlen) == 0;
        if (is_repeated) continue;
        if (auto done = open_tcp_address(*each, optional, options); !done) return done;
    }
    return {};
}

Result<void> Listener::open_tcp_address(const addrinfo& address, bool optional, const Options& options) {
    char host[NI_MAXHOST] = "?";
    (void)::getnameinfo(address.ai_addr, address.ai_addrlen, host, sizeof host, nullptr, 0, NI_NUMERICHOST);
    const std::string where = fmt::format("{}:{}", host, options.port);
    const auto may_be_missing = [&](int error) {
        if (!is_missing_address(error)) return false;
        if (optional) return true;
        // Without IPv6 the kernel knows no such sockets, or no such addresses, "::1" among them.
        if (address.ai_family != AF_INET6 || (error == EADDRNOTAVAIL && host != std::string_view("::1")))
            return false;
        log_notice("Not listening on {}: this machine has no IPv6", where);
        return true;
    };

    OwnedFd socket{::socket(address.ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)};
    if (socket.get() < 0) {
        if (may_be_missing(errno)) return {};
        return fail_listening(where, "socket", errno,
                              fmt::format("Remove the address from `{}`", options.bind_directive));
    }
    const int on = 1;
    (void)::setsockopt(socket.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    // Otherwise "::" would take IPv4's port as well, and binding "*" beside it would fail.
    if (address.ai_family == AF_INET6)
        (void)::setsockopt(socket.get(), IPPROTO_IPV6, IPV6_V6ONLY, &on, sizeof on);
    if (::bind(socket.get(), address.ai_addr, address.ai_addrlen) != 0) {
        if (may_be_missing(errno)) return {};
        return fail_listening(
            where, "bind", errno,
            errno == EADDRINUSE
                ? fmt::format("Stop the other server or choose another `{}`", options.port_directive)
                : fmt::format("Check the `{}` and `{}` directives", options.bind_directive, options.port_directive));
    }
    // Linux copies these options to each accepted socket, which saves five system calls per connection.
    const int keepalive_seconds = keepalive_seconds_();
    set_connection_options(socket.get(), keepalive_seconds);
    if (::listen(socket.get(), options.backlog) != 0) {
        return fail_listening(where, "listen", errno,
                              fmt::format("Choose another `{}`", options.port_directive));
    }
    doors_.emplace_back(*this, socket.release()).keepalive_seconds = keepalive_seconds;
    return {};
}

Result<void> Listener::open_unix(const Options& options) {
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    if (options.unix_path.size() >= sizeof address.sun_path) {
        return fail(ErrorKind::invalid, fmt::format("unixsocket {} is too long: at most {} bytes",
                                                    options.unix_path, sizeof address.sun_path - 1));
    }
    std::memcpy(address.sun_path, options.unix_path.c_str(), options.unix_path.size() + 1);
    OwnedFd socket{::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)};
    if (socket.get() < 0) return fail_listening(options.unix_path, "socket", errno, "Remove `unixsocket`");
    // A file that an earlier run left behind would refuse the address for ever; only a socket is removed.
    struct stat old{};
    if (::stat(options.unix_path.c_str(), &old) == 0 && S_ISSOCK(old.st_mode))
        ::unlink(options.unix_path.c_str());
    if (::bind(socket.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0) {
        return fail_listening(options.unix_path, "bind", errno, "Check the `unixsocket` directive");
    }
    if (!options.unix_group.empty())
        if (auto given = give_socket_to_group(options.unix_path, options.unix_group); !given) return given;
    if (options.unix_permissions != 0) ::chmod(options.unix_path.c_str(), options.unix_permissions);
    if (::listen(socket.get(), options.backlog) != 0) {
        return fail_listening(options.unix_path, "listen", errno, "Check the `unixsocket` directive");
    }
    doors_.emplace_back(*this, socket.release()).unix_path = options.unix_path;
    return {};
}

void Listener::start() {
    started_ = true;
    const std::lock_guard guard(mutex_);
    for (Door& door : doors_) {
        if (std::exchange(door.awaited, true)) continue;
        const auto watches = [&door](const Poller* poller) { return poller->watch_shared(door.fd(), door); };
        if (std::ranges::count_if(pollers_, watches) != 0) door.polled = OwnedFd(door.descriptor.release());
        await(door);
    }
}

bool Listener::has_open_doors() const {
    return std::ranges::any_of(doors_, &Door::is_open);
}

void Listener::close_tcp() {
    const std::lock_guard guard(mutex_);
    for (Door& door : doors_)
        if (door.unix_path.empty()) door.close();
}

void Listener::close() {
    const std::lock_guard guard(mutex_);
    for (Door& door : doors_) {
        door.close();
        if (!door.unix_path.empty()) ::unlink(door.unix_path.c_str());
    }
    // The doors themselves stay: their cancelled handlers still have to pass.
}

void Listener::await(Door& door) {
    if (door.is_polled()) return;
    door.descriptor.async_wait(Descriptor::wait_read, [this, &door](const IoError& error) {
        if (!error) accept_all(door);
    });
}

Listener::Backlog Listener::accept_some(Door& door) {
    const std::lock_guard guard(mutex_);
    if (!door.is_open()) return Backlog::empty;
    for (int n = 0; n < kAcceptsAtOnce; ++n) {
        sockaddr_storage peer{};
        socklen_t length = sizeof peer;
        const int fd =
            ::accept4(door.fd(), reinterpret_cast<sockaddr*>(&peer), &length, SOCK_NONBLOCK | SOCK_CLOEXEC);
        if (fd >= 0) {
            door.complained = false;
            greet(door, fd, peer);
            continue;
        }
        if (errno == EAGAIN || errno == EWOULDBLOCK) return Backlog::empty;
        if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM) {
            if (!std::exchange(door.complained, true))
                log_warning(
                    "Accepting a connection failed: {}. Raise the limit on open files (ulimit -n) or lower "
                    "maxclients",
                    std::strerror(errno));
            return Backlog::needs_rest;
        }
        // Others (ECONNABORTED, EPROTO ...) concern that one connection only.
    }
    return Backlog::has_more;
}

void Listener::accept_all(Door& door) {
    if (!door.is_open()) return;
    const Backlog backlog = accept_some(door);
    if (backlog == Backlog::empty) return await(door);
    // After an error the connection stays in the backlog and the socket readable, so this would spin.
    door.rest.expires_after(backlog == Backlog::needs_rest ? kAcceptRest : std::chrono::milliseconds(0));
    door.rest.async_wait([this, &door](const IoError& error) {
        if (!error) accept_all(door);
    });
}

void Listener::greet(Door& door, int fd, const sockaddr_storage& peer) {
    auto state = std::make_unique<ClientState>();
    sockaddr_storage own{};
    socklen_t length = sizeof own;
    ::getsockname(fd, reinterpret_cast<sockaddr*>(&own), &length);
    state->address = address_text(peer, door.unix_path);
    state->local_address = address_text(own, door.unix_path);
    state->local = is_local(peer);
    state->fd = fd;
    state->created_ms = system_clock().wall_ms();
    state->last_used_ms = state->created_ms;
    if (const int seconds = keepalive_seconds_(); door.unix_path.empty() && seconds != door.keepalive_seconds)
        set_connection_options(fd, seconds);
    accepted_(fd, std::move(state));
}

}  // namespace torc
