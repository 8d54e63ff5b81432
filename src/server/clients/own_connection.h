// A connection to this node from inside the process: what comes from elsewhere runs as clients' commands do,
// with the same locks, log and waits.
#pragma once

#include <cstdint>
#include <string>

#include "client/server_socket.h"

namespace torc {

class EventLoop;

/// May do everything. `name`: what CLIENT LIST shows for its address. `source_epoch`: see ClientState.
Result<ServerSocket> connect_inside(EventLoop& loop, std::string name, uint64_t source_epoch = 0);

}  // namespace torc
