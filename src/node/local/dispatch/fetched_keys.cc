#include "node/local/dispatch/fetched_keys.h"
#include "base/debug_check.h"
#include "cluster/ring/cell_levels.h"
#include "commands/cluster/cluster_scan.h"
#include "commands/transactions.h"
#include "keyspace/cells/cell_store.h"
#include "keyspace/cells/internal_commands.h"
#include "keyspace/cluster_state/own_share.h"
#include "node/local/core/command_databases.h"
#include "node/local/dispatch/command_keys.h"
#include "node/local/dispatch/disk_faults.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace torc {
namespace {

/// Into RAM, under the name that the record itself has. False when it has changed: look again.
bool install(WorkerCore& worker, ClientCore& client, const ColdFetch::Key& key) {
    const KeyRef at = make_key_ref(key.result->key, key.slot, worker.run.store.hash_seed());
    if (!worker.run.store.install(key.db, at, key.address, *key.result)) return false;
    client.fetch.pin(key.db, at, key.result->value.size());
    return true;
}

bool counts_keys(const ClientCore& client, const CommandSpec& spec) {
    return holds_for_any(client, spec, [](const CommandSpec& each) { return (each.flags & kCountsKeys) != 0; });
}

/// What it answers is taken for what this node has.
bool counts_own_copy(const CommandSpec& spec) {
    return (spec.flags & (kReadonly | kNeedsOwnCopy)) != 0;
}

/// A replica that is down may have the only sound copy. If the scrubber dropped this one, a quorum without
/// that replica would take the key for absent.
bool must_keep_damaged_record(WorkerCore& worker, const CommandSpec& spec) {
    return &spec == &kRelogCommand && !worker.coordinator->topology().everybody_is_up(worker.node.cluster->self);
}

/// True if the command may wait until the other replicas have repaired this node's copy.
bool may_ask_others(WorkerCore& worker, const ClientCore& client, const CommandSpec& spec, ShardId shard) {
    return worker.coordinator != nullptr && (spec.flags & kInternal) == 0 &&
           worker.coordinator->may_ask_others(client, shard);
}

/// A linearizable key that other nodes have is neither dropped nor passed by here: the group's copy has to be
/// given up first (keyspace/entries/damaged_copy.h). Returns false for any other key.
bool refuse_damaged_linearizable(WorkerCore& worker, ClientCore& client, const KeyRef& key) {
    ClusterHooks* const cluster = worker.coordinator.get();
    if (cluster == nullptr || !is_linearizable_cell(*cluster->topology().ring, key.bytes) ||
        !cluster->has_others(key.shard()))
        return false;
    refuse_key(worker, client, {kDamagedLinearizableKey, std::string(key.bytes)});
    return true;
}

/// For a record that is too corrupt to show its key. If the other replicas lack the key, nothing replaces the
/// record. A read that has asked them then reports it. The read passes it by once it is written off, or if
/// this node has stored the key again.
bool may_pass_lost_record(WorkerCore& worker, ClientCore& client, const CommandSpec& spec,
                          const ColdFetch::Key& key, const KeyRef& at) {
    if ((spec.flags & kWrite) != 0) return (spec.flags & kNeedsOwnCopy) == 0;
    if (!client.cluster.command.was_damaged || !client.cluster.attempt.joined || holds_pages(key.db))
        return false;
    if (!worker.node.cluster->lost_records.report(key.address.units)) return true;
    auto passed = client.fetch.not_these();
    passed.push_back(key.address);
    return worker.run.store.lookup_except(key.db, at, passed).state != Lookup::State::absent;
}

/// True if the command replaces or removes its first key without reading it.
bool replaces_first_key(WorkerCore& worker, const Prepared& command) {
    const CommandSpec& spec = *command.spec;
    if (spec.keys.empty()) return false;
    uint32_t flags = spec.keys[0].flags;
    // The arguments may refine the flags: SET reads its key only if it has GET.
    if (KeyPosition key{};
        command.one_key && spec.get_keys != nullptr && spec.get_keys(words_of(worker, command), &key, 1) == 1)
        flags = key.flags;
    return (flags & (kKeyOW | kKeyRM)) != 0;
}

/// The newest record of the key `at` has no value any more. Where others have the key it stays as it is, for
/// nobody may decide on what is left, until what they have takes its place: a client's command asks them.
Obstacle meet_damage(WorkerCore& worker, ClientCore& client, const Prepared& command,
                     const ColdFetch::Key& key, const KeyRef& at) {
    const CommandSpec& spec = *command.spec;
    if (may_ask_others(worker, client, spec, at.shard())) return Obstacle::damage;
    if (holds_pages(key.db)) {
        refuse_for_damaged_page(worker, client);
        return Obstacle::refused;
    }
    const bool others_have_it = worker.coordinator != nullptr && worker.coordinator->has_others(at.shard());
    if (others_have_it && (spec.flags & kInternal) == 0) {
        client.reply.error("CORRUPT this node's copy of the key is damaged; see `torc check`");
        return Obstacle::refused;
    }
    if (refuse_damaged_linearizable(worker, client, at)) return Obstacle::refused;
    if (others_have_it && (counts_own_copy(spec) || must_keep_damaged_record(worker, spec))) {
        if ((spec.flags & kNeedsOwnCopy) == 0) worker.coordinator->restore(key.name);
        client.reply.error("CORRUPT this node's copy of the key is damaged");
        return Obstacle::refused;
    }
    // Whoever replaces or removes the value needn't read it; everyone else must be told.
    if (!others_have_it && !replaces_first_key(worker, command)) {
        client.reply.error("CORRUPT the stored value of this key is damaged; see `torc check`");
        return Obstacle::refused;
    }
    Store& store = worker.run.store;
    store.begin(worker.batch, worker.now_ms);
    CellStore* const cells = worker.run.cells;
    const bool erased = cells != nullptr ? cells->lose(worker.batch, at, key.address, *key.result)
                                         : store.erase_cold(worker.batch, key.db, at, key.address,
                                                            *key.result, Store::Removal::deleted);
    store.commit(worker.batch);
    if (!erased || !others_have_it) return Obstacle::none;  // not erased: it has changed, look again
    // This copy proves nothing any more: commands ask the others first until it was compared with theirs.
    if ((spec.flags & kHeals) == 0) worker.node.cluster->unsettle(at.shard());
    return Obstacle::none;
}

Obstacle meet_read_error(WorkerCore& worker, ClientCore& client, const CommandSpec& spec, ShardId shard,
                         const Error& error) {
    if ((spec.flags & kInternal) == 0 && waits_for_better_disk(worker, client, shard, DiskState::unreadable))
        return Obstacle::paused;
    client.reply.error(std::string(kKeyReadFailed) + ": " + error.message);
    return Obstacle::refused;
}

Obstacle install_fetched(WorkerCore& worker, ClientCore& client, const Prepared& command) {
    const CommandSpec& spec = *command.spec;
    for (ColdFetch::Key& key : client.fetch.take_keys()) {
        const KeyRef at = make_key_ref(key.name, key.slot, worker.run.store.hash_seed());
        if (key.result && key.result->is_absent) {
            holds_pages(key.db) ? client.fetch.not_these().push_back(key.address)
                                : client.fetch.note_absent(key);
            continue;
        }
        const bool same_key = key.result && key.result->key == key.name;
        if (key.result && key.result->value_damaged && same_key) {
            (void)worker.run.store.install(key.db, at, key.address, *key.result);  // counts it
            const Obstacle met = meet_damage(worker, client, command, key, at);
            if (met != Obstacle::none) return met;
            continue;
        } else if (!key.result) {
            if (key.result.error().kind != ErrorKind::corrupt)
                return meet_read_error(worker, client, spec, at.shard(), key.result.error());
            // The entry may have moved while it was read; one that still stands there is damaged beyond its
            // header.
            const Lookup now = worker.run.store.lookup_except(key.db, at, client.fetch.not_these());
            if (now.state == Lookup::State::cold && now.address == key.address) {
                if (may_ask_others(worker, client, spec, at.shard())) return Obstacle::damage;
                if (!holds_pages(key.db) && refuse_damaged_linearizable(worker, client, at))
                    return Obstacle::refused;
                if (!may_pass_lost_record(worker, client, spec, key, at)) {
                    client.reply.error(
                        "CORRUPT a stored record that may be this key's is damaged; see `torc check`");
                    return Obstacle::refused;
                }
                client.fetch.not_these().push_back(key.address);
            }
            continue;
        }
        // Another key's, with the same bits of the hash: in RAM its entry tells so itself, and the command may want it,
        // too. Only where that can't be the address has to be passed by.
        if (!install(worker, client, key) && !same_key) client.fetch.not_these().push_back(key.address);
    }
    if (const auto& counted = client.fetch.task_result(); counted && !*counted && counts_keys(client, spec)) {
        client.reply.error(std::string(kWalkReadFailed) + counted->error().message);
        return Obstacle::refused;
    }
    return Obstacle::none;
}

}  // namespace

void refuse_for_damaged_page(WorkerCore& worker, ClientCore& client) {
    client.reply.error(kDamagedPage);
    if (worker.coordinator == nullptr) return;
    for (const KeyRef& key : worker.run.known)
        if (worker.coordinator->has_others(key.shard())) worker.coordinator->check_pages(key.bytes);
}

void refuse_key(WorkerCore& worker, ClientCore& client, const KeyRefused& refused) {
    worker.run.news.for_replicas.clear();
    client.reply.error(refused.error);
    if (refused.damaged) worker.coordinator->check_pages(*refused.damaged);
}

Obstacle take_fetched(WorkerCore& worker, ClientCore& client, const Prepared& command, Timing timing) {
    const size_t mark = client.reply.position();
    const uint64_t errors_before = client.reply.errors();
    const Obstacle obstacle = install_fetched(worker, client, command);
    worker.run.pages.cold.fetch = &client.fetch;
    worker.run.pages.luck = client.fetch.luck;
    if (obstacle != Obstacle::refused) return obstacle;
    if (runs_queue(*command.spec)) end_transaction(*worker.node.transactions, *client.state);
    account(worker, client, *command.spec, words_of(worker, command), timing, mark, errors_before);
    apply_reply_mode(client, mark);
    return obstacle;
}

void begin_walk(WorkerCore& worker, ClientCore& client, const CommandSpec& spec) {
    RunningCommand& run = worker.run;
    run.walk.cold_names = &client.fetch.names();
    run.walk.read_in_place = (spec.flags & kRunsCommands) != 0;
    // The seed stays for all attempts of one command: the key that RANDOMKEY drew may have to be read first.
    if (client.fetch.idle()) client.random = worker.rng.next();
    run.walk.random = client.random;
    run.walk.listing = client.fetch.take_listing();
    run.walk.steps = client.fetch.steps;
    run.walk.search = client.fetch.search;
    run.walk.task_result = client.fetch.task_result();
    if (worker.coordinator == nullptr) return;
    // A forwarded command is one part of an answer for the whole cluster.
    run.walk.own_shards_only =
        client.feeder == nullptr && !has_tagged_cursor(spec) &&
        walks_own_share(*client.state, worker.node.config.live, *run.topology, worker.node.cluster->self);
    run.walk.serve_others = [&worker, &client] {
        (void)worker.serve_meanwhile(client);
        client.handle->wake();  // it has ignored its wake-ups meanwhile
    };
}

Obstacle end_walk(WorkerCore& worker, ClientCore& client, size_t mark) {
    RunningCommand::Walk walk = std::exchange(worker.run.walk, {});
    if (!walk.is_unfinished()) return Obstacle::none;
    client.reply.rewind(mark);
    if (walk.lock_missed) return Obstacle::lock;
    for (const LogAddress address : walk.wanted) client.fetch.want_name(address);
    client.fetch.steps = std::move(walk.steps);
    client.fetch.search = std::move(walk.search);
    client.fetch.want_task(std::move(walk.task));
    client.fetch.want_listing(std::move(walk.listing));
    return Obstacle::disk;
}

void end_fetch(WorkerCore& worker, ClientCore& client) {
    for (const ColdFetch::Pin& pin : client.fetch.pins())
        worker.run.store.unpin(pin.db, make_key_ref(pin.name, pin.slot, worker.run.store.hash_seed()));
    worker.run.pages.cold.fetch = nullptr;
    // (Cells come with their values: too much to keep.)
    if (worker.run.cells == nullptr) worker.run.names_ahead.keep(client.fetch.take_names());
    client.fetch.clear();
}

void abandon_fetch(WorkerCore& worker, ClientCore& client) {
    std::ranges::move(client.fetch.pins(), std::back_inserter(worker.pins_left));
    client.fetch.clear();
}

void want_later_keys(WorkerCore& worker, ClientCore& client, const Prepared& command) {
    const auto& batch = worker.prepared;
    const auto own = std::ranges::find_if(batch, [&](const Prepared& each) { return &each == &command; });
    if (own == batch.end() || client.feeder != nullptr) return;
    for (const Prepared& later : std::span(own + 1, batch.end())) {
        if (!later.one_key || later.repeats_key) continue;
        place_key(worker, later);
        if (worker.run.cells == nullptr || is_stored_as_given(worker, *client.state, later))
            client.fetch.want_ahead(stored_db(worker, *client.state), later.key);
    }
}

bool want_exact_counts(WorkerCore& worker, ClientCore& client, const CommandSpec& spec) {
    if (worker.run.store.has_exact_counts() || !counts_keys(client, spec) || client.fetch.task_result())
        return false;
    client.fetch.want_task([&store = worker.run.store] {
        for (ShardId shard = 0; shard < kShards; ++shard)
            if (auto settled = store.settle_shard(shard); !settled && settled.error().kind != ErrorKind::corrupt)
                return settled;
        return Result<void>();
    });
    return true;
}

Obstacle meet_cold_page(WorkerCore& worker, ClientCore& client, size_t mark) {
    TORC_DEBUG_CHECK(!worker.batch.is_touched());  // or the next run would repeat a change
    client.fetch.luck = worker.run.pages.luck;
    client.fetch.count_miss(worker.run.pages.splice_count());
    const auto wanted = std::exchange(worker.run.pages.wanted, {});
    worker.savepoint.roll_back_command();
    client.reply.rewind(mark);
    const int64_t most = worker.node.config.live.maxmemory_bytes.load(std::memory_order_relaxed);
    const bool is_bounded = most != 0 && worker.coordinator == nullptr;  // a cluster's values have limits of their own
    if (is_bounded && client.fetch.page_bytes > static_cast<uint64_t>(most)) {
        client.reply.error("OOM this command needs more of a value at once than 'maxmemory' allows");
        return Obstacle::none;
    }
    for (const PageOverlay::Wanted& page : wanted)
        client.fetch.want_key(page.db, {page.name, 0, page.slot}, page.address);
    return Obstacle::disk;
}

Obstacle meet_damaged_page(WorkerCore& worker, ClientCore& client, const CommandSpec& spec, size_t mark) {
    worker.savepoint.roll_back_command();
    client.reply.rewind(mark);
    const std::vector<KeyRef>& keys = worker.run.known;
    if (!worker.batch.is_touched() && (spec.flags & kRunsCommands) == 0 && !spans_keyspace(spec) &&
        !keys.empty() && may_ask_others(worker, client, spec, keys.front().shard()))
        return Obstacle::damage;
    refuse_for_damaged_page(worker, client);
    return Obstacle::none;
}

}  // namespace torc
