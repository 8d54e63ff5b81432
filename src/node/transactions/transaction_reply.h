// Makes the result of a cross-shard transaction known: to subscribers and the log, and to its client.
//
// Thread rule: the worker's thread.
#pragma once

#include <memory>

#include "node/local/dispatch/dispatch.h"
#include "node/local/dispatch/workspace_run.h"
#include "transaction/attempt.h"

namespace torc {

/// For a transaction that has committed, whether or not its client is still there. A second call publishes
/// nothing.
void publish_result(WorkerCore& worker, WorkspaceResult& result);

/// Returns the step that publishes the result while its keys are locked, in its place among the events of
/// their other writes. Null if nobody subscribes to it.
TransactionAttempt::BeforeApply publish_in_order(WorkerCore& worker, std::shared_ptr<WorkspaceResult> result,
                                                 const CommitRecord& record);

/// Ends the client's command with the result's reply, and counts it as a forwarded command is counted.
Outcome reply_with_result(ClientCore& client, const Prepared& command, WorkspaceResult& result);

}  // namespace torc
