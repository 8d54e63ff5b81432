#include "node/local/dispatch/optimistic_script.h"

#include <algorithm>

#include "cluster/wire/slots.h"
#include "commands/command_table.h"
#include "node/local/clients/client_core.h"
#include "node/local/core/worker_core.h"
#include "node/local/dispatch/script_retry.h"

namespace torc {
namespace {

/// True if the command uses only the keys that it names, and leaves their pages with them, unlike RENAME.
bool stays_with_its_keys(const CommandSpec& spec) {
    if (spans_keyspace(spec) || (spec.flags & kRunsCommands) != 0) return false;
    if (spec.keys.empty()) return (spec.flags & (kFast | kWrite | kAdmin)) == kFast;
    return (spec.categories & kCatKeyspace) == 0 || (spec.keys.size() == 1 && (spec.flags & kOtherDb) == 0);
}

}  // namespace

bool may_run_optimistically(const WorkerCore& worker, const ClientCore& client, const CommandSpec& spec) {
    // Functions share one interpreter, and a linearizable script holds its group's mutex.
    if ((spec.flags & (kScriptBySource | kScriptBySha1)) == 0 || client.cluster.entry.is_set()) return false;
    // A script that holds no shard could begin in the middle of a flush or a snapshot.
    if (client.needs_script_lock || worker.run.known.empty()) return false;
    return !worker.node.running_script.takes_long() && !worker.node.monitors.any();
}

bool try_lock_inner_command(WorkerCore& worker, const CommandSpec& spec, Args args) {
    if (!stays_with_its_keys(spec)) return false;
    worker.key_positions.clear();
    if (!find_keys(spec, args, worker.key_positions)) return true;  // the command reports the error
    return std::ranges::all_of(worker.key_positions, [&](const KeyPosition& position) {
        const ShardId shard = worker.run.shard_of_key(args[static_cast<size_t>(position.index)]);
        // A write fails the watches of its key, which can't be undone.
        return worker.locks.try_widen(shard) &&
               ((spec.flags & kWrite) == 0 || !worker.run.watches.any(shard));
    });
}

bool try_take_script_lock(WorkerCore& worker, const ClientCore& client) {
    if (!worker.locks.try_end_optimism()) return false;
    if (!may_lack_keys(worker, client) && !may_meet_damage(worker)) worker.savepoint.keep();
    return true;
}

}  // namespace torc
