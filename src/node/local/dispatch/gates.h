// What must hold before a command runs: a list of short checks in a written order, the order in which
// redis-server makes them. A new mode adds a row, and a condition to lasting_gates_are_open() or short_path.h.
#pragma once

#include <string>
#include <string_view>

#include "commands/acl/access_rules.h"
#include "commands/args.h"
#include "commands/client_state.h"
#include "commands/command.h"

namespace torc {

struct NodeCore;
struct WorkerCore;

struct GateInput {
    NodeCore& node;
    WorkerCore& worker;
    ClientState& client;
    const CommandSpec& spec;
    Args args;
};

inline constexpr std::string_view kOutOfMemory = "OOM command not allowed when used memory > 'maxmemory'.";
inline constexpr std::string_view kTooFewReplicas = "NOREPLICAS Not enough good replicas to write.";
/// The error of a write while the log can't be written.
std::string log_refusal(const NodeCore& node);

/// Adds a line to ACL LOG. `context`: toplevel, multi or lua.
void note_denial(NodeCore& node, ClientState& client, const Denial& denial, std::string_view context);

/// For a command that was queued or has waited: its user's rules may be others by now.
bool is_still_permitted(const GateInput& in, std::string& why);

/// Must it wait for the end of the CLIENT PAUSE that is on?
bool is_paused(const GateInput& in);
/// Do others learn of it: does it change data, or publish?
bool has_effects(const CommandSpec& spec);

/// A write that a full disk doesn't refuse, since it makes room: it removes whole keys.
bool frees_space(const CommandSpec& spec);
/// What a command, or the transaction that it ends, would add to the log; 0: nothing, or it makes room.
uint64_t data_added(const ClientState& client, const CommandSpec& spec, Args args);

/// Scripts may without the flag kWrite.
constexpr bool may_change_data(const CommandSpec& spec) {
    return (spec.flags & kWrite) != 0 || (runs_script(spec) && (spec.flags & kReadonly) == 0);
}

/// True when the command may run; otherwise `why` is the error reply. Takes no shard lock for long, but may
/// evict keys: a shard that the caller holds is passed by.
bool may_run(const GateInput& in, std::string& why);
/// True if no command with one key would be refused for the client's state, the node's state or a setting. Leaves out
/// the gates that short_path.h checks for each command.
bool lasting_gates_are_open(const NodeCore& node, const ClientState& client);
/// As may_run(), while a script takes long on this thread: only what needs no data may.
bool may_run_meanwhile(const GateInput& in, std::string& why);
/// A large flush serves other clients in the same way. It ends by itself, so the rest wait instead of getting BUSY.
bool waits_for_flush(const GateInput& in);
/// On a cluster, under the command's locks: whether what RENAME or COPY would write is small enough to travel whole.
bool fits_one_cell(const WorkerCore& worker, DbId db, const CommandSpec& spec, Args args, std::string& why);
/// The same for a command inside another one that has passed: under locks, so nothing is evicted for it.
/// It leaves the disks to logs_take_inner_command().
bool may_run_inside(const GateInput& in, std::string& why);
/// The router can't tell what a script will add, so each of its commands is checked where it runs. With
/// `counts_as_adding`, a full disk refuses a deletion too.
bool logs_take_inner_command(const GateInput& in, bool counts_as_adding, std::string& why);

}  // namespace torc
