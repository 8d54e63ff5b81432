#include "server/service_manager.h"

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <cstdlib>
#include <cstring>
#include <string>

#include "base/config/config.h"
#include "base/io/log.h"
#include "base/io/owned_fd.h"

namespace torc {
namespace {

/// The children of a service inherit its NOTIFY_SOCKET. From version 248 on, systemd names the process that
/// it means.
bool is_child_of_another_service() {
    const char* const meant = std::getenv("SYSTEMD_EXEC_PID");
    return meant != nullptr && meant != std::to_string(::getpid());
}

}  // namespace

ServiceManager::ServiceManager(const Config& config)
    : is_told_(config.was_given("supervised")
                   ? config.text("supervised") == "systemd" || config.text("supervised") == "auto"
                   : !is_child_of_another_service()) {}

const char* ServiceManager::socket_path() const {
    const char* const path = is_told_ ? std::getenv("NOTIFY_SOCKET") : nullptr;
    return path == nullptr || *path == '\0' ? nullptr : path;
}

void ServiceManager::tell(std::string_view state) const {
    const char* const path = socket_path();
    if (path == nullptr) return;
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    const size_t size = std::strlen(path);
    if (size >= sizeof address.sun_path) return;
    std::memcpy(address.sun_path, path, size);
    if (address.sun_path[0] == '@') address.sun_path[0] = '\0';  // a name without a file
    const OwnedFd socket{::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0)};
    const auto length = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + size);
    if (::sendto(socket.get(), state.data(), state.size(), MSG_NOSIGNAL,
                 reinterpret_cast<const sockaddr*>(&address), length) < 0)
        log_warning("The service manager at {} can't be notified of \"{}\": {}", path, state,
                    std::strerror(errno));
}

}  // namespace torc
