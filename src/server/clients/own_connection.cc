#include "server/clients/own_connection.h"

#include <fmt/format.h>
#include <sys/socket.h>

#include <cerrno>
#include <cstring>
#include <memory>

#include "commands/acl/user_table.h"
#include "server/clients/event_loop.h"

namespace torc {

Result<ServerSocket> connect_inside(EventLoop& loop, std::string name, uint64_t source_epoch) {
    int ends[2];
    if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
        return fail(ErrorKind::refused, fmt::format("socketpair: {}", std::strerror(errno)));
    auto state = std::make_unique<ClientState>();
    state->address = std::move(name);
    state->user = kPeerUser;
    state->local = true;
    state->source_epoch = source_epoch;
    loop.adopt(ends[1], std::move(state));
    return ServerSocket(OwnedFd{ends[0]});
}

}  // namespace torc
