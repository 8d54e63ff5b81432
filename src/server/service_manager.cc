#include "server/service_manager.h"

#include <sys/socket.h>
#include <sys/un.h>

#include <cerrno>
#include <cstddef>
#include <cstdlib>
#include <cstring>

#include "base/io/log.h"
#include "base/io/owned_fd.h"

namespace torc {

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
