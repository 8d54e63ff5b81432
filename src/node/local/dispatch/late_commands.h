// Runs the commands that can't run together with the rest of their transaction:
//   - MIGRATE, which can't wait for another server under the transaction's locks (migration.h);
//   - node commands, such as CLIENT PAUSE and CONFIG SET, if the transaction runs on another node or may be
//     taken back (script_retry.h);
//   - search queries on a sharded ring, if the transaction has nothing else.
// EXEC runs without these late commands. They run on the client's node once it has committed, and their
// replies take their places in EXEC's. Outside a transaction, MIGRATE and FT.DROPINDEX with DD take the same
// path.
//
// Thread rule: the connection's thread.
#pragma once

#include "node/local/dispatch/dispatch.h"

namespace torc {

/// For an EXEC that is about to be forwarded. Returns true, with the client paused, if it has node commands.
/// It is then dispatched again without them.
bool holds_back_node_commands(ClientCore& client);

/// True for MIGRATE, and for an EXEC with late commands.
bool has_late_commands(const ClientCore& client, const CommandSpec& spec);
/// For such a command that has passed the gates.
Outcome begin_late_commands(WorkerCore& worker, ClientCore& client, const Prepared& command);
/// Takes the place of the command while ClientCore::late is set. Replies once all commands have run.
Outcome resume_late_commands(WorkerCore& worker, ClientCore& client);

}  // namespace torc
