// The databases in which a command may touch its keys, and on a cluster the names that those keys are stored
// under (cluster/wire/cell_name.h).
//
// Thread rule: the worker's thread.
#pragma once

#include <boost/container/small_vector.hpp>

#include "cluster/wire/cell_name.h"
#include "commands/args.h"
#include "commands/client_state.h"
#include "node/local/core/worker_core.h"

namespace torc {

using DatabaseList = boost::container::small_vector<DbId, 4>;

inline DbId selected_db(const ClientState& client) {
    return static_cast<DbId>(client.db.load(std::memory_order_relaxed));
}

/// Gives a client's command with one key the slot of that key's co-location rule.
inline void place_key(const WorkerCore& worker, const Prepared& command) {
    const Colocation& colocation = worker.run.colocation;
    if (__builtin_expect(colocation.generation == 0, 1) || !command.one_key ||
        (command.spec->flags & kInternal) != 0)
        return;
    const ColocationRule* const rule = colocation.rules.find(command.key.bytes);
    if (rule != nullptr)
        command.key.slot = rule->slot;
    else if (command.is_colocated)
        command.key.slot = key_slot(command.key.bytes);
    command.is_colocated = rule != nullptr;
}

/// True if the command's only key is its own cell name, in a database 0 that isn't swapped.
inline bool is_stored_as_given(const WorkerCore& worker, const ClientState& client, const Prepared& command) {
    return !command.is_colocated &&
           is_own_cell_name(selected_db(client) | worker.run.databases.stored(0), command.key.bytes);
}

/// The store's database that has the client's keys. A cluster node keeps all cells in database 0.
inline DbId stored_db(const WorkerCore& worker, const ClientState& client) {
    return worker.run.cells != nullptr ? 0 : worker.run.store.physical_db(selected_db(client));
}

/// The client's database as its commands see it, once stored_keyspace() has begun.
inline Keyspace& selected_keyspace(WorkerCore& worker, const ClientState& client) {
    const DbId db = selected_db(client);
    return worker.run.cells != nullptr ? worker.keyspaces[0]->in_db(db) : *worker.keyspaces[db];
}

/// The keyspace that stores the client's database.
inline StoreKeyspace& stored_keyspace(WorkerCore& worker, const ClientState& client) {
    return *worker.keyspaces[worker.run.cells != nullptr ? 0 : selected_db(client)];
}

/// The client's database comes first. It may list more than the command touches: any argument of a row with
/// kOtherDb counts if it is a database's number. For EXEC it covers the queue and the watched keys.
DatabaseList databases_of(const WorkerCore& worker, const ClientState& client, const CommandSpec& spec,
                          Args args);

/// On a cluster: replaces the running command's known keys by their cell names in each of its databases. The
/// keys of internal commands are cell names already.
void use_cell_names(WorkerCore& worker, const ClientState& client, const CommandSpec& spec, Args args);

}  // namespace torc
