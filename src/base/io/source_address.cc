#include "base/io/source_address.h"

#include <fmt/format.h>
#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <cerrno>
#include <cstring>
#include <memory>
#include <mutex>

#include "base/io/owned_fd.h"

namespace torc {
namespace {

std::mutex source_address_mutex;
std::shared_ptr<const addrinfo> chosen_source_address;

}  // namespace

Result<void> set_source_address(const std::string& address) {
    addrinfo hints{};
    hints.ai_flags = AI_NUMERICHOST;
    hints.ai_socktype = SOCK_STREAM;
    addrinfo* found = nullptr;
    if (!address.empty() && ::getaddrinfo(address.c_str(), nullptr, &hints, &found) != 0)
        return fail(ErrorKind::invalid, "bind-source-addr must be an IP address");
    std::shared_ptr<const addrinfo> chosen;
    if (found != nullptr) {
        chosen.reset(found, ::freeaddrinfo);
        const OwnedFd trial{::socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0)};
        if (trial.get() < 0 || ::bind(trial.get(), found->ai_addr, found->ai_addrlen) != 0)
            return fail(ErrorKind::invalid,
                        fmt::format("bind-source-addr {} can't be used: {}", address, std::strerror(errno)));
    }
    const std::lock_guard guard(source_address_mutex);
    chosen_source_address = std::move(chosen);
    return {};
}

bool bind_to_source_address(int fd) {
    const std::lock_guard guard(source_address_mutex);
    if (chosen_source_address == nullptr) return true;
    // Otherwise bind() takes a port for all destinations, perhaps one that a server here is about to open.
    const int on = 1;
    (void)::setsockopt(fd, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, &on, sizeof on);
    return ::bind(fd, chosen_source_address->ai_addr, chosen_source_address->ai_addrlen) == 0;
}

}  // namespace torc
