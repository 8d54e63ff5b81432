#include "node/local/core/command_databases.h"

#include <algorithm>

#include "base/config/config.h"
#include "commands/command.h"
#include "keyspace/watch.h"
#include "node/local/core/node_core.h"
#include "resp/number.h"

namespace torc {
namespace {

void add_database(DatabaseList& list, DbId db) {
    if (std::ranges::find(list, db) == list.end()) list.push_back(db);
}

template <class Words>
void add_named_databases(DatabaseList& list, const CommandSpec& spec, const Words& words, int64_t databases) {
    if ((spec.flags & kOtherDb) == 0) return;
    for (const std::string_view word : words)
        if (const auto db = parse_integer(word); db && *db >= 0 && *db < databases)
            add_database(list, static_cast<DbId>(*db));
}

}  // namespace

DatabaseList databases_of(const WorkerCore& worker, const ClientState& client, const CommandSpec& spec,
                          Args args) {
    DatabaseList list = {selected_db(client)};
    const int64_t databases = worker.node.config.live.databases.load(std::memory_order_relaxed);
    add_named_databases(list, spec, args, databases);
    if (!runs_queue(spec)) return list;
    for (const QueuedCommand& queued : client.queue)
        add_named_databases(list, *queued.spec, queued.words, databases);
    if (client.watch != nullptr)
        for (const WatchState::Key& key : client.watch->keys) add_database(list, key.db);
    return list;
}

void use_cell_names(WorkerCore& worker, const ClientState& client, const CommandSpec& spec, Args args) {
    if ((spec.flags & kInternal) != 0) return;
    RunningCommand& run = worker.run;
    run.cell_names.clear();
    const auto named = [&run](DbId shown_db, const KeyRef& key) {
        const DbId db = run.databases.stored(shown_db);
        if (is_own_cell_name(db, key.bytes) && run.colocation.rules.find(key.bytes) == nullptr) return key;
        return make_key_ref(run.cell_names.emplace_back(db, key.bytes, key.slot).view(), key.slot,
                            run.store.hash_seed());
    };
    const DatabaseList databases = databases_of(worker, client, spec, args);
    const size_t keys = run.known.size();
    for (size_t d = 1; d < databases.size(); ++d)
        for (size_t k = 0; k < keys; ++k) run.known.push_back(named(databases[d], run.known[k]));
    for (size_t k = 0; k < keys; ++k) run.known[k] = named(databases.front(), run.known[k]);
}

}  // namespace torc
