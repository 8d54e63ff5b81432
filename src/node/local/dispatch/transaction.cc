#include "node/local/dispatch/transaction.h"

#include <algorithm>

#include "cluster/wire/cell_name.h"
#include "commands/call.h"
#include "node/local/clients/client_core.h"
#include "node/local/core/node_core.h"
#include "node/local/core/worker_core.h"
#include "node/local/dispatch/dispatch.h"
#include "repl/cell/cell.h"

namespace torc {
namespace {

bool is_expired(const RunningCommand& run, DbId db, std::string_view key, int64_t now_ms) {
    Store& store = run.store;
    const Lookup found =
        run.cells != nullptr
            ? store.lookup(0, make_key_ref(run.colocation.rules.name_of(db, key).view(), store.hash_seed()))
            : store.lookup(store.physical_db(db), make_key_ref(key, store.hash_seed()));
    if (found.state != Lookup::State::resident) return false;
    if (found.record->type() == ValueType::cell) {
        const auto cell = CellView::parse(found.record->value());
        return cell && cell->exists() && cell->expire_at_ms() != kNoExpiry && cell->expire_at_ms() <= now_ms;
    }
    return found.record->has_expiry() && found.record->expire_at_ms() <= now_ms;
}

}  // namespace

void queue_command(WorkerCore& worker, ClientCore& client, const Prepared& command, Args args) {
    ClientState& state = *client.state;
    if (state.queue.empty()) state.queued_bytes = 0;
    for (const std::string_view word : args) state.queued_bytes += word.size() + sizeof(std::string);
    const int64_t limit =
        worker.node.config.live.client_query_buffer_limit_bytes.load(std::memory_order_relaxed);
    if (state.queued_bytes > static_cast<uint64_t>(limit)) {
        client.close_for(Excess::query_limit);
        return;
    }
    QueuedCommand queued;
    queued.spec = command.spec;
    queued.words.assign(args.begin(), args.end());
    state.queue.push_back(std::move(queued));
    state.queued_commands.store(static_cast<int>(state.queue.size()), std::memory_order_relaxed);
    client.reply.simple("QUEUED");
}

bool prepare_queue(NodeView& node, ClientState& client) {
    return client.multi_failed || std::ranges::all_of(client.queue, [&](const QueuedCommand& queued) {
               return queued.spec->prepare_exec == nullptr ||
                      queued.spec->prepare_exec(node, client, queued.words);
           });
}

bool TransactionRunner::expired_since(const ClientCore& client, int64_t now_ms) {
    return std::ranges::any_of(client.state->watch->keys, [&](const WatchState::Key& key) {
        return !key.expired && is_expired(client.worker.run, key.table_db, key.name, now_ms);
    });
}

void TransactionRunner::exec(Call& call) {
    ClientState& state = call.client;
    ClientCore& client = node_.clients.core_of(state);
    // A session whose watches went with its link, or its node's last run.
    const bool unwatched = state.watch == nullptr && client.cluster.request.must_watch;
    if (unwatched ||
        (state.watch != nullptr && (state.watch->dirty.load() || expired_since(client, call.now_ms)))) {
        call.reply.null_array();
        return;
    }
    call.reply.array(state.queue.size());
    // A queued command may change the queue's owner (RESET can't be queued, SELECT may be): walk by index.
    for (size_t i = 0; i < state.queue.size(); ++i) run_queued(client.worker, client, state.queue[i]);
}

void TransactionRunner::watch(Call& call, std::string_view key) {
    ClientState& state = call.client;
    if (state.watch == nullptr) {
        std::lock_guard guard(state.watch_mutex);
        state.watch = std::make_shared<WatchState>();
    }
    const auto db = static_cast<DbId>(state.db.load());
    const auto same = [&](const WatchState::Key& watched) { return watched.db == db && watched.name == key; };
    if (std::ranges::any_of(state.watch->keys, same)) return;
    const RunningCommand& run = node_.clients.core_of(state).worker.run;
    if (run.colocation.is_moving(key)) state.watch->dirty = true;  // it may change under its other name
    const DbId table_db = run.databases.stored(db);
    const bool expired = is_expired(run, table_db, key, call.now_ms);
    state.watch->keys.push_back({db, std::string(key), expired, table_db});
    state.watched_bytes += key.size() + sizeof(WatchState::Key);
    node_.watches.add(run.shard_of_key(key), table_db, key, expired, state.watch);
    state.watched_keys.store(static_cast<unsigned>(state.watch->keys.size()));
}

void TransactionRunner::unwatch_all(ClientState& client) {
    if (node_.cluster != nullptr) {
        ClientCore& core = node_.clients.core_of(client);
        core.worker.coordinator->end_watch(core);
    }
    client.watched_keys = 0;
    client.watched_bytes = 0;
    if (client.watch == nullptr) return;
    client.watch->dead = true;
    std::lock_guard guard(client.watch_mutex);
    client.watch = nullptr;
}

bool TransactionRunner::spoiled(const ClientState& client) const {
    std::lock_guard guard(client.watch_mutex);
    return client.watch != nullptr && client.watch->dirty.load();
}

}  // namespace torc
