// Takes back a script, or a transaction with one, that has reached for a key of another slot while the ring
// may switch to one coordinator (node/local/core/savepoint.h). The command is then routed again, waits for
// the switch, and runs from its start. The same goes for an undeclared key while this node is catching up
// (node/leaderless/repair/catch_up.h), and for an optimistic script that meets a lock (optimistic_script.h).
// A script or any transaction that finds this node's copy damaged is taken back too, and waits for the
// repair.
//
// Thread rule: the worker's thread, under the command's locks.
#pragma once

#include <string>
#include <vector>

#include "node/local/dispatch/obstacles.h"

namespace torc {

/// Makes the dispatcher roll back to the savepoint, which must be open. It must not pass through Lua.
struct ScriptRunsAgain {};

/// True for commands that can be neither taken back nor repeated, such as FLUSHALL and CONFIG SET. Those that
/// a script may call need all slots, so the script is taken back before they run.
bool is_irreversible(const CommandSpec& spec);
/// True if a script in the client's transaction follows such a command. That transaction must not begin
/// while the ring may still switch.
bool has_irreversible_script(const ClientState& client);
/// True if the client's script may meet a key that this cluster node can't use yet.
bool may_lack_keys(const WorkerCore& worker, const ClientCore& client);
/// True if a command may find a record damaged that other replicas have.
bool may_meet_damage(const WorkerCore& worker);
/// True if the command may have to be taken back.
bool needs_savepoint(const WorkerCore& worker, const ClientCore& client, const CommandSpec& spec);
/// Adds the keys, locked and loaded, that a command of the script or transaction is about to change to the
/// savepoint. Returns false if they don't fit.
bool record_inner_command(WorkerCore& worker, const ClientCore& client, const CommandSpec& spec, Args args);
/// Does that on a cluster node, unless the script is optimistic. A command with effects that can't be taken
/// back, such as FUNCTION LOAD, ends the savepoint. Throws ScriptRunsAgain if the savepoint is full.
void note_inner_command(WorkerCore& worker, const ClientCore& client, const CommandSpec& spec, Args args);
/// True if the running command has a savepoint, or runs in a workspace.
bool may_run_again(const WorkerCore& worker);
/// Gives the libraries whose functions such a run has called their earlier variables.
void take_back_function_calls(WorkerCore& worker);
/// For an inner command that has found one of these cells damaged, and has changed nothing. Returns true if
/// the caller must throw ScriptRunsAgain. Sets Command::was_damaged if all of them were repaired before.
bool takes_back_for_damage(WorkerCore& worker, ClientCore& client, const std::vector<std::string>& names);
/// The cell names of an inner command's keys, on a cluster.
std::vector<std::string> cell_names_of(WorkerCore& worker, const ClientCore& client, const CommandSpec& spec,
                                       Args args);
/// For a script or transaction that was rolled back. Returns what it waits for: a new route, or the repair of
/// its keys.
Obstacle prepare_next_run(WorkerCore& worker, ClientCore& client, const Prepared& command);

}  // namespace torc
