// What a command names: the shards that it needs locked, and whether its keys are in memory. The worker's own
// thread.
#pragma once

#include <algorithm>

#include "commands/args.h"
#include "commands/command.h"
#include "node/local/clients/client_core.h"
#include "node/local/core/node_core.h"
#include "node/local/core/worker_core.h"

namespace torc {

/// Of the command, or of one in its transaction.
template <class Predicate>
bool holds_for_any(const ClientCore& client, const CommandSpec& spec, Predicate holds) {
    if (!runs_queue(spec)) return holds(spec);
    return std::ranges::any_of(client.state->queue,
                               [&](const QueuedCommand& queued) { return holds(*queued.spec); });
}

/// Fills the worker's plan and its known keys; for EXEC those of the whole queue and what is watched. True
/// when the keys may be looked at in other databases than the client's.
bool make_plan(WorkerCore& worker, const ClientCore& client, const CommandSpec& spec, Args args);

/// True when all known keys are in memory, or absent. Others are what the client's fetch wants then.
bool keys_are_resident(WorkerCore& worker, ClientCore& client, bool other_dbs);

// RENAME leaves pages in their slot (engine/format/pages.h). A command learns that it needs that slot's lock
// only once it holds its keys' locks. If another thread holds it, these functions release all locks and
// return false, and HeldLocks::blocked_by() names the shard.

/// Locks the pages of the known keys, which must be in RAM, in one physical database. Raises `seen` to the
/// last change under these locks, which a reply has to wait for.
bool lock_page_homes(WorkerCore& worker, DbId db, Lsn& seen);
/// Does that for each database in which the client's command may look at its keys.
bool lock_page_homes(WorkerCore& worker, ClientCore& client, bool other_dbs);
/// Locks the pages that were read from disk for the command so far. Their keys may have changed meanwhile.
bool lock_fetched_pages(WorkerCore& worker, const ColdFetch& fetch);

}  // namespace torc
