#include "node/peers/swapped_watches.h"

#include <memory>
#include <utility>

#include "cluster/wire/cell_name.h"
#include "cluster/wire/slots.h"
#include "node/local/clients/client_core.h"
#include "node/local/core/worker_core.h"
#include "repl/cell/cell.h"

namespace torc {
namespace {

enum class CellPresence : uint8_t { absent, expired, may_exist };

/// The key's shard must be locked.
CellPresence presence_of(WorkerCore& worker, DbId table_db, std::string_view key) {
    Store& store = worker.run.store;
    const CellName name = worker.run.colocation.rules.name_of(table_db, key);
    const Lookup found = store.lookup(0, make_key_ref(name.view(), store.hash_seed()));
    if (found.state == Lookup::State::cold) return CellPresence::may_exist;
    if (found.state != Lookup::State::resident) return CellPresence::absent;
    const CellView cell = CellView::of_valid(found.record->value());
    if (!cell.exists()) return CellPresence::absent;
    const bool has_expired = cell.expire_at_ms() != kNoExpiry && cell.expire_at_ms() <= worker.now_ms;
    return has_expired ? CellPresence::expired : CellPresence::may_exist;
}

void watch_too_if_absent(WorkerCore& worker, const std::shared_ptr<WatchState>& watch, WatchState::Key& key,
                         DbId other_db) {
    const ShardId shard = worker.run.shard_of_key(key.name);
    if (!worker.locks.try_take_one(shard)) return;
    const CellPresence here = presence_of(worker, key.table_db, key.name);
    const CellPresence there = presence_of(worker, other_db, key.name);
    // A key that has expired since the WATCH has changed.
    const bool was_absent = here == CellPresence::absent || (here == CellPresence::expired && key.expired);
    if (was_absent && there != CellPresence::may_exist) {
        worker.node.watches.add(shard, other_db, key.name, there == CellPresence::expired, watch);
        key.next_table_db = other_db;
    }
    worker.locks.release();
}

}  // namespace

void prepare_watches_for_swap(WorkerCore& worker, const DatabaseSwap& swap) {
    for (const ClientCore* const client : worker.clients) {
        const std::shared_ptr<WatchState>& watch = client->state->watch;
        if (watch == nullptr) continue;
        for (WatchState::Key& key : watch->keys) {
            if (key.db != swap.first && key.db != swap.second) continue;
            const DbId other_db =
                worker.run.databases.stored(key.db == swap.first ? swap.second : swap.first);
            watch_too_if_absent(worker, watch, key, other_db);
        }
    }
}

void move_or_fail_watches(WorkerCore& worker) {
    for (const ClientCore* const client : worker.clients) {
        WatchState* const watch = client->state->watch.get();
        if (watch == nullptr) continue;
        for (WatchState::Key& key : watch->keys) {
            const DbId table_db = worker.run.databases.stored(key.db);
            if (std::exchange(key.table_db, table_db) == table_db) continue;
            if (std::exchange(key.next_table_db, std::nullopt) == table_db)
                key.expired = true;  // so an expired record in the new database is no change
            else
                watch->dirty = true;
        }
    }
}

}  // namespace torc
