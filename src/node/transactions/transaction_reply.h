// Makes the result of a cross-shard transaction known: to subscribers and the log, and to its client.
//
// Thread rule: the worker's thread.
#pragma once

#include "node/local/dispatch/dispatch.h"
#include "node/local/dispatch/workspace_run.h"

namespace torc {

/// For a transaction that has committed, whether or not its client is still there.
void publish_result(WorkerCore& worker, const WorkspaceResult& result);

/// Ends the client's command with the result's reply, and counts it as a forwarded command is counted.
Outcome reply_with_result(ClientCore& client, const Prepared& command, WorkspaceResult& result);

}  // namespace torc
