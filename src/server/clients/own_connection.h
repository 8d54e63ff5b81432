// A connection to this node from inside the process. Its commands run like those of a client, with the same
// locks, log and waits.
#pragma once

#include <cstdint>
#include <string>

#include "client/server_socket.h"

namespace torc {

class EventLoop;

/// The connection has all permissions. CLIENT LIST shows `name` as its address. ClientState explains
/// `source_epoch`.
Result<ServerSocket> connect_inside(EventLoop& loop, std::string name, uint64_t source_epoch = 0);

}  // namespace torc
