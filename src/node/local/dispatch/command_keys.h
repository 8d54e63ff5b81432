// Finds the shards that a command must lock, and checks that its keys are in memory. It runs on the worker's
// thread.
#pragma once

#include <algorithm>
#include <string_view>
#include <vector>

#include "commands/args.h"
#include "commands/command.h"
#include "commands/command_table.h"
#include "node/local/clients/client_core.h"
#include "node/local/core/command_databases.h"
#include "node/local/core/node_core.h"
#include "node/local/core/worker_core.h"

namespace torc {

constexpr bool flushes_keys(const CommandSpec& spec) {
    return spec.spread == Spread::flush;
}
/// True for KEYS, SCAN, DBSIZE, RANDOMKEY and the flushes. A cluster with one coordinator runs them inside
/// transactions and scripts too.
constexpr bool walks_keys(const CommandSpec& spec) {
    return spec.spread == Spread::to_nodes || spec.spread == Spread::by_cursor || flushes_keys(spec);
}

/// True if the predicate holds for the command or, for EXEC, for any queued command.
template <class Predicate>
bool holds_for_any(const ClientCore& client, const CommandSpec& spec, Predicate holds) {
    if (!runs_queue(spec)) return holds(spec);
    return std::ranges::any_of(client.state->queue,
                               [&](const QueuedCommand& queued) { return holds(*queued.spec); });
}

/// True if `holds(db, key)` does for one of the command's keys, in one of the databases that it may use. A
/// malformed command has no keys. It overwrites the worker's key_positions.
template <class Predicate>
bool holds_for_any_key(WorkerCore& worker, const ClientCore& client, const CommandSpec& spec, Args args,
                       Predicate holds) {
    std::vector<KeyPosition>& positions = worker.key_positions;
    positions.clear();
    if (!find_keys(spec, args, positions)) return false;
    for (const DbId db : databases_of(worker, *client.state, spec, args))
        for (const KeyPosition& position : positions)
            if (holds(db, args[static_cast<size_t>(position.index)])) return true;
    return false;
}

/// Fills the worker's lock plan and known keys. For EXEC they cover the queue and the watched keys. Returns
/// true if the command may use other databases than the client's.
bool make_plan(WorkerCore& worker, const ClientCore& client, const CommandSpec& spec, Args args);

/// True if all known keys are in memory or absent. Any others are added to the client's fetch.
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
