// A node of a Redis or Valkey cluster sends and lists only the keys of its own shard, and nothing in its
// replies says so. Whoever copies or measures a running server checks it here first.
#pragma once

#include "base/result.h"
#include "client/command_pipe.h"

namespace torc {

/// ErrorKind::refused if the server has only a part of its cluster's keys. A cluster of one shard passes, and
/// so does a Torc node, which answers for its whole cluster or refuses by itself. The pipe must be logged in.
Result<void> check_whole_source(CommandPipe& source);

/// The same, on a new connection that the replication handshake uses afterwards. That handshake reports a
/// wrong password.
Result<ServerSocket> check_whole_primary(ServerSocket primary, const Login& login);

}  // namespace torc
