#include "node/local/dispatch/command_keys.h"

#include <algorithm>
#include <span>

#include "commands/command_table.h"
#include "keyspace/load_in_place.h"
#include "node/local/core/command_databases.h"
#include "node/local/core/node_core.h"
#include "node/local/core/worker_core.h"

namespace torc {
namespace {

constexpr unsigned kMaxCachedReads = 64;  // for one command

/// The keys of internal commands are cell names, which have their slots already.
void add_key(WorkerCore& worker, std::string_view key, bool is_cell_name) {
    RunningCommand& run = worker.run;
    run.known.push_back(
        make_key_ref(key, is_cell_name ? key_slot(key) : run.slot_of(key), run.store.hash_seed()));
    worker.plan.add(run.known.back().shard());
}

void add_keys(WorkerCore& worker, const CommandSpec& spec, Args args) {
    worker.key_positions.clear();
    if (!find_keys(spec, args, worker.key_positions)) return;  // the command itself finds the mistake
    for (const KeyPosition& position : worker.key_positions)
        add_key(worker, args[static_cast<size_t>(position.index)], (spec.flags & kInternal) != 0);
}

bool plan_queue(WorkerCore& worker, const ClientState& client) {
    bool other_dbs = false;
    std::vector<std::string_view> views;
    for (const QueuedCommand& queued : client.queue) {
        if ((queued.spec->flags & kWalksShards) != 0) worker.plan.add_all();
        if ((queued.spec->flags & kRunsCommands) != 0) worker.plan.add_undeclared();
        // SELECT aims the commands after it at another database.
        if ((queued.spec->flags & kOtherDb) != 0) other_dbs = true;
        views.assign(queued.words.begin(), queued.words.end());
        add_keys(worker, *queued.spec, views);
    }
    if (client.watch != nullptr)
        for (const WatchState::Key& key : client.watch->keys) add_key(worker, key.name, false);
    return other_dbs;
}

/// `cached_reads`: how many more records the command may read from the page cache, which stalls its thread.
void want_if_cold(WorkerCore& worker, ClientCore& client, DbId db, const KeyRef& key,
                  unsigned& cached_reads) {
    RunningCommand& run = worker.run;
    const Lookup found = client.fetch.idle() ? run.look_up(db, key)
                                             : run.store.lookup_except(db, key, client.fetch.not_these());
    if (__builtin_expect(found.state != Lookup::State::cold, 1) ||
        client.fetch.is_absent(db, key, found.address))
        return;
    if (cached_reads != 0) {
        --cached_reads;
        const Lookup cached = look_up_cached(run.store, db, key);
        if (client.fetch.idle()) run.found.record = cached.record;
        if (cached.state != Lookup::State::cold) return;
    }
    client.fetch.want_key(db, key, found.address);
}

/// Lets the cache misses of many keys overlap.
void prefetch_keys(const Store& store, DbId db, std::span<const KeyRef> keys) {
    constexpr size_t kMaxPrefetchedKeys = 512;  // more would push the first out of the processor's cache
    keys = keys.first(std::min(keys.size(), kMaxPrefetchedKeys));
    for (const KeyRef& key : keys) store.prefetch_table(db, key);
    for (const KeyRef& key : keys) store.prefetch_bucket(db, key);
    for (const KeyRef& key : keys) store.prefetch_record(db, key);
}

}  // namespace

bool make_plan(WorkerCore& worker, const ClientCore& client, const CommandSpec& spec, Args args) {
    worker.plan.clear();
    bool other_dbs = (spec.flags & kOtherDb) != 0;
    if (runs_queue(spec)) {
        if (!client.state->multi_failed) other_dbs = plan_queue(worker, *client.state);
    } else {
        if ((spec.flags & kLocksAll) != 0) worker.plan.add_all();
        if ((spec.flags & kRunsCommands) != 0) worker.plan.add_undeclared();
        add_keys(worker, spec, args);
    }
    worker.plan.settle();
    return other_dbs;
}

bool keys_are_resident(WorkerCore& worker, ClientCore& client, bool other_dbs) {
    Store& store = worker.run.store;
    if (worker.run.known.size() > 2) prefetch_keys(store, stored_db(worker, *client.state), worker.run.known);
    // Such records aren't pinned. So after a first round they are fetched, or eviction could undo each round.
    unsigned cached_reads = client.fetch.idle() ? kMaxCachedReads : 0;
    for (const KeyRef& key : worker.run.known) {
        if (!other_dbs || worker.run.cells != nullptr) {
            want_if_cold(worker, client, stored_db(worker, *client.state), key, cached_reads);
            continue;
        }
        for (unsigned db = 0; db < worker.keyspaces.size(); ++db)
            want_if_cold(worker, client, store.physical_db(db), key, cached_reads);
    }
    return !client.fetch.wants();
}

bool lock_page_homes(WorkerCore& worker, DbId db, Lsn& seen) {
    Store& store = worker.run.store;
    for (const KeyRef& key : worker.run.known) {
        const ShardId home = shard_of(store.home_of_key(db, key).slot);
        if (home == key.shard()) continue;
        if (!worker.locks.try_add(home)) return false;
        seen = std::max(seen, store.shard_lsn(home));
    }
    return true;
}

bool lock_page_homes(WorkerCore& worker, ClientCore& client, bool other_dbs) {
    if (worker.run.cells != nullptr) return true;
    if (!other_dbs) return lock_page_homes(worker, stored_db(worker, *client.state), client.seen_lsn);
    for (unsigned db = 0; db < worker.keyspaces.size(); ++db)
        if (!lock_page_homes(worker, worker.run.store.physical_db(db), client.seen_lsn)) return false;
    return true;
}

bool lock_fetched_pages(WorkerCore& worker, const ColdFetch& fetch) {
    return std::ranges::all_of(fetch.page_shards(),
                               [&](ShardId shard) { return worker.locks.try_add(shard); });
}

}  // namespace torc
