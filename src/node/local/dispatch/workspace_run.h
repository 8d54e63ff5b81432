// Runs a client's command, transaction or script once in a workspace (keyspace/workspace/workspace.h). The
// run leaves no trace on the node or the connection: all its effects are in the result, which may be dropped.
//
// Thread rule: the worker's thread, with no shard locked.
#pragma once

#include <functional>
#include <map>

#include "commands/client_state.h"
#include "keyspace/workspace/shipped_commands.h"
#include "keyspace/workspace/workspace.h"
#include "node/local/clients/forwarded_command.h"
#include "node/local/clients/reply_room.h"

namespace torc {

struct WorkerCore;

struct WorkspaceResult {
    std::string reply;
    Block block;      // of the kind `elements` if the command has no reply yet
    unsigned db = 0;  // that the connection has selected afterwards
    CommandEvents events;
    ShippedCommands shipped;  // `reply` has gaps for theirs
    RoutedTrace trace;
    std::vector<std::pair<int, std::string>> log_lines;  // of redis.log, with their levels
};

/// The replies of commands without keys, which later runs get again. So TIME leads to the same keys each
/// time, and FUNCTION LOAD takes effect once.
class RepeatedReplies {
  public:
    /// Drops those that may be asked for again.
    void begin_attempt();
    void begin_run() { calls_.clear(); }
    /// The place of the reply to the row's next call; empty until it is known. Null if it isn't kept.
    std::string* next(const CommandSpec& spec);

  private:
    std::map<const CommandSpec*, std::deque<std::string>> replies_;
    std::map<const CommandSpec*, size_t> calls_;
};

/// While it runs, it is WorkerCore::workspace_run.
struct WorkspaceRun {
    Workspace& workspace;
    RepeatedReplies& repeated;
    WorkspaceResult& result;
    /// Asked after a run that has called a function. If true, its library gets its earlier variables back.
    std::function<bool()> will_be_repeated;
    bool is_killed = false;  // the workspace's refusal holds even if the run is incomplete
};

/// Returns false, with the client parked, if another script has to end first.
bool run_in_workspace(WorkspaceRun& run, ClientCore& client, const CommandSpec& spec, Args args);

/// Takes the place of the dispatcher's run of one row.
void run_row_in_workspace(ClientCore& client, const CommandSpec& spec, Args args, ReplyRoom room);

}  // namespace torc
