// Takes back a script, or a transaction with one, that has reached for a key of another slot while the ring
// may switch to one coordinator (keyspace/cells/cell_undo.h). The command is then routed again, waits for the
// switch, and runs from its start. The same goes for an undeclared key while this node is catching up
// (node/leaderless/repair/catch_up.h), and for an optimistic script that meets a lock (optimistic_script.h).
// A script or any transaction that finds this node's copy damaged is taken back too, and waits for the
// repair.
//
// Thread rule: the worker's thread, under the command's locks.
#pragma once

#include <string>
#include <vector>

#include "commands/args.h"

namespace torc {

struct ClientCore;
struct ClientState;
struct CommandSpec;
struct WorkerCore;

/// Makes the dispatcher take the command back. It must not pass through Lua.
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
/// Starts recording the command's changes, and returns true, if it may have to be taken back.
bool prepare_retry(WorkerCore& worker, const ClientCore& client, const CommandSpec& spec);
/// Records the keys, locked and loaded, that a command of the script or transaction is about to change.
/// Returns false if they don't fit into the record.
bool record_inner_command(WorkerCore& worker, const ClientCore& client, const CommandSpec& spec, Args args);
/// Does that on a cluster node, unless the script is optimistic. A command with effects that can't be taken
/// back, such as FUNCTION LOAD, ends the recording. Throws ScriptRunsAgain if the record is full.
void note_inner_command(WorkerCore& worker, const ClientCore& client, const CommandSpec& spec, Args args);
/// True on a cluster if the running command is being recorded, or runs in a workspace.
bool may_run_again(const WorkerCore& worker);
/// Gives the libraries whose functions such a run has called their earlier variables.
void take_back_function_calls(WorkerCore& worker);
/// Ends the recording, if there is one.
void keep_script(WorkerCore& worker);
/// Must be asked, between the commands of a script, before ScriptRunsAgain is thrown.
bool can_take_back_script(WorkerCore& worker);
/// For an inner command that has found one of these cells damaged, and has changed nothing. Returns true if
/// the caller must throw ScriptRunsAgain. Sets Command::was_damaged if all of them were repaired before.
bool takes_back_for_damage(WorkerCore& worker, ClientCore& client, const std::vector<std::string>& names);
/// The cell names of an inner command's keys, on a cluster.
std::vector<std::string> cell_names_of(WorkerCore& worker, const ClientCore& client, const CommandSpec& spec,
                                       Args args);
/// Restores the keys, and drops all that replicas and listeners would have been told. The caller commits the
/// batch, in which the restoring records follow the command's own.
void take_back_changes(WorkerCore& worker);
/// Calls take_back_changes(), and prepares the client for the next run. `spec` is the script's row or EXEC's.
void take_back_script(WorkerCore& worker, ClientCore& client, const CommandSpec& spec);

}  // namespace torc
