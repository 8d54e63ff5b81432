#include "node/local/dispatch/serve_waits.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "base/buffer.h"
#include "cluster/wire/slots.h"
#include "commands/blocking.h"
#include "commands/call.h"
#include "commands/command_table.h"
#include "commands/errors.h"
#include "commands/node_view.h"
#include "keyspace/key_refused.h"
#include "keyspace/load_in_place.h"
#include "keyspace/stored_pages.h"
#include "node/local/clients/client_core.h"
#include "node/local/clients/key_waits.h"
#include "node/local/core/worker_core.h"
#include "node/local/dispatch/command_keys.h"
#include "node/local/dispatch/effects.h"
#include "node/local/dispatch/fetched_keys.h"
#include "node/local/dispatch/gates.h"
#include "node/local/pubsub/notifier.h"
#include "repl/cell/cell.h"
#include "repl/paged/paged_cell.h"
#include "types/list/list_value.h"
#include "types/stream/stream_value.h"

namespace torc {
namespace {

using State = KeyWait::State;

/// Another node gets this long to send a called command again.
constexpr int64_t kCallTimeoutNs = 500'000'000;
/// A reservation outlasts its call until a timer tick has called the next waiters.
constexpr int64_t kReservationNs = kCallTimeoutNs + 250'000'000;
/// For those next waiters, some of which may belong to the same silent node.
constexpr int64_t kShortReservationNs = 100'000'000;

bool moves_element(const KeyWait& wait) {
    return wait.spec->keys.size() == 2;
}

/// Only a value of its own type serves a command: under the key that was written, or the source of a move.
bool met_another_type(WorkerCore& worker, const KeyWait& wait, std::string_view key) {
    if (!wait.reply.starts_with("-WRONGTYPE") || reads_in_group(*wait.spec)) return false;
    const auto at = moves_element(wait) ? worker.run.known.begin()
                                        : std::ranges::find(worker.run.known, key, &KeyRef::bytes);
    const Lookup found = worker.run.store.lookup(worker.run.store.physical_db(wait.db), *at);
    return found.state != Lookup::State::resident || found.record->type() != awaited_type(*wait.spec);
}

/// The outcome of running a waiting command once.
enum class Attempt : uint8_t { replied, still_waits, key_is_gone, locked };

Lsn run_woken(WorkerCore& worker, KeyWait& wait, Args args, ClientState& waiter) {
    Buffer output;
    ReplyWriter reply(output, wait.protocol);
    StoreKeyspace& keys = *worker.keyspaces[wait.db];
    keys.begin();
    Call call{*wait.spec,
              args,
              keys,
              waiter,
              *worker.node.view,
              reply,
              worker.now_ms,
              worker.node.config.live.proto_max_bulk_bytes.load(std::memory_order_relaxed)};
    PageOverlay& pages = worker.run.pages;
    pages.cold.read_in_place = true;  // a woken command can't pause for a fetch
    bool is_whole = true;
    try {
        // A read may name a stream any number of times. A write hands out each element once.
        const bool reads = (wait.spec->flags & kWrite) == 0;
        const ReplyBound bound(
            reply, reads ? static_cast<size_t>(worker.node.config.live.max_reply_bytes) : SIZE_MAX);
        wait.spec->run(call);
        is_whole = !reply.overflowed();
        note_effects(worker, {*wait.spec, args, output.view(), worker.now_ms, keys});
        name_events(*wait.spec, args, worker.now_ms, worker.run.news);
    } catch (const PageIsDamaged&) {
        worker.savepoint.roll_back_command();
        output.clear();
        reply.error(kDamagedPage);
    }
    if (!is_whole) {
        output.clear();
        reply.error(errors::kReplyTooLarge);
    }
    pages.cold.read_in_place = false;
    if (!worker.run.edited.empty() || !pages.empty()) keys.finish();
    wait.reply = output.view();
    const Lsn lsn = worker.run.store.commit(worker.batch);
    publish_effects(worker);
    if (!worker.run.news.changes.empty()) worker.node.notifier.publish(worker.run.news, 0);
    return lsn;
}

/// True if no waiter can get elements from this key. A stream's readers must still learn of its deletion.
bool is_gone(const WorkerCore& worker, const KeyWait& wait, std::string_view key) {
    if ((wait.spec->categories & kCatStream) != 0) return false;
    const auto at = std::ranges::find(worker.run.known, key, &KeyRef::bytes);
    return !is_stored(worker.run.store, worker.run.store.physical_db(wait.db), *at);
}

bool is_read_only_replica(const NodeCore& node) {
    return node.follow.epoch() != 0 && node.config.live.replica_read_only.load(std::memory_order_relaxed);
}

/// Returns true, and sets the reply, if the command has lost the permission to run while it waited.
bool is_refused_now(WorkerCore& worker, KeyWait& wait, Args args) {
    if ((wait.spec->flags & kWrite) != 0 && is_read_only_replica(worker.node)) {
        wait.reply =
            "-UNBLOCKED force unblock from blocking operation, instance state changed (master -> "
            "replica?)\r\n";
        return true;
    }
    if (wait.users_generation == worker.node.users.generation()) return false;
    ClientState waiter;
    waiter.user = wait.user;
    std::string why;
    if (is_still_permitted({worker.node, worker, waiter, *wait.spec, args}, why)) return false;
    wait.reply = "-" + why + "\r\n";
    return true;
}

/// `key`: the one that was written.
Attempt attempt(WorkerCore& worker, KeyWait& wait, std::string_view key) {
    const std::vector<std::string_view> args(wait.words.begin(), wait.words.end());
    if (is_refused_now(worker, wait, args)) return Attempt::replied;
    RunningCommand& run = worker.run;
    worker.plan.clear();
    run.forget_keys();
    for (const std::string& each : wait.keys) {
        run.known.push_back(make_key_ref(each, run.store.hash_seed()));
        worker.plan.add(run.known.back().shard());
    }
    worker.plan.settle();
    if (!worker.locks.try_take(worker.plan)) return Attempt::locked;
    // All but the target of a move are in RAM: they have just been written, or aren't there.
    const auto loads = [&](const KeyRef& each) {
        return load_in_place(run.store, run.store.physical_db(wait.db), each);
    };
    if (!std::ranges::all_of(run.known,
                             loads)) {  // the command would take the key for absent, and replace it
        wait.reply = "-" + std::string(kUnreadableKey) + "\r\n";
        worker.locks.release();
        return Attempt::replied;
    }
    Lsn seen = 0;
    if (run.store.has_moved_pages() && !lock_page_homes(worker, run.store.physical_db(wait.db), seen))
        return Attempt::locked;
    if (is_gone(worker, wait, key)) {
        wait.state.store(State::waiting);  // under the locks: the next write sees it
        worker.locks.release();
        return Attempt::key_is_gone;
    }
    run.now_ms = worker.now_ms;
    run.keeps_expired = worker.node.follow.epoch() != 0;
    run.sees_expired = false;
    run.store.begin(worker.batch, worker.now_ms);
    ClientState waiter;
    waiter.db = wait.db;
    const size_t ready_before = run.ready.size();
    wait.lsn = std::max(seen, run_woken(worker, wait, args, waiter));
    const bool waits = waiter.block.kind != Block::Kind::none || met_another_type(worker, wait, key);
    if (waits) {
        wait.again_ms = again_ms(waiter.block);
        run.ready.resize(ready_before);    // as in begin_key_wait()
        wait.state.store(State::waiting);  // under the locks: the next write sees it
    }
    worker.locks.release();
    return waits ? Attempt::still_waits : Attempt::replied;
}

/// Serves the key's waiters in a later loop iteration, as when another thread holds a shard.
void serve_later(WorkerCore& worker, DbId db, std::string key) {
    worker.host.post([&worker, db, key = std::move(key)]() mutable {
        if (worker.scripting != nullptr) return serve_later(worker, db, std::move(key));
        worker.run.ready.emplace_back(db, key);
        serve_waits(worker);
    });
}

using Waits = std::vector<std::shared_ptr<KeyWait>>;

/// Where a walk over the waits of a key goes on.
enum class Next : uint8_t { wait, queue, none };

/// Calls visit(wait) in the order of arrival, for the queues that begin with `firsts`. Waits that come
/// meanwhile have seen what there is, and are left out.
template <class Visit>
void walk_waits(const KeyWaits& waits, std::string_view key, Waits firsts, const Visit& visit) {
    if (firsts.empty()) return;
    const uint64_t newest = waits.newest();
    const auto is_later = [](const auto& a, const auto& b) { return a->ticket > b->ticket; };
    std::ranges::make_heap(firsts, is_later);
    while (!firsts.empty()) {
        std::ranges::pop_heap(firsts, is_later);
        std::shared_ptr<KeyWait>& wait = firsts.back();
        const Next next = visit(*wait);
        if (next == Next::none) return;
        wait = next == Next::wait ? waits.next(key, *wait) : nullptr;
        if (wait != nullptr && wait->ticket <= newest)
            std::ranges::push_heap(firsts, is_later);
        else
            firsts.pop_back();
    }
}

/// Removes the queues of groups that have read everything, whose readers would be called in vain.
void drop_idle_groups(Store& store, SlotId slot, const CellView& cell, Waits& firsts) {
    const auto owner = page_owner(ValueType::cell, cell.bytes());
    StoredPages stored(store, slot, owner ? owner->collection : 0);
    CellPages pages(stored);
    const StreamValue stream(*cell.plain_value(), &pages.elements);
    std::erase_if(firsts, [&](const std::shared_ptr<KeyWait>& wait) {
        if (wait->queue.kind != KeyWait::Kind::of_group) return false;
        try {
            const auto group = stream.groups().find(wait->queue.name);
            return group && stream.last_id() <= group->last_id &&
                   !group->find_consumer(StreamGroup::kLateConsumer);
        } catch (const StoredPages::Missing&) {
            return false;  // the reader meets the damage itself
        }
    });
}

/// Removes the queues that need a longer list. Calling one would keep the others from its elements.
void drop_long_queues(Store& store, SlotId slot, const CellView& cell, Waits& firsts) {
    const auto needs_length = [](const auto& wait) { return wait->queue.kind == KeyWait::Kind::of_length; };
    if (std::ranges::none_of(firsts, needs_length)) return;
    const auto owner = page_owner(ValueType::cell, cell.bytes());
    StoredPages stored(store, slot, owner ? owner->collection : 0);
    CellPages pages(stored);
    try {
        const size_t length = ListValue(*cell.plain_value(), &pages.elements).size();
        std::erase_if(firsts, [&](const std::shared_ptr<KeyWait>& wait) {
            return needs_length(wait) && std::cmp_less(length, parse_integer(wait->queue.name).value_or(0));
        });
    } catch (const StoredPages::Missing&) {
        return;  // the command meets the damage itself
    }
}

/// Returns the type of the key's value, if it has one. Takes out of `firsts` the queues that can't be served.
std::optional<ValueType> look_at_cell(Store& store, const KeyRef& key, Waits& firsts) {
    const Lookup found = store.lookup(0, key);
    if (found.state == Lookup::State::resident) {
        const CellView cell = CellView::of_valid(found.record->value());
        if (cell.exists() && cell.type() == ValueType::stream)
            drop_idle_groups(store, key.slot, cell, firsts);
        if (cell.exists() && cell.type() == ValueType::list) drop_long_queues(store, key.slot, cell, firsts);
        if (cell.exists()) return cell.type();
    }
    std::erase_if(firsts, [](const auto& wait) { return !reads_in_group(*wait->spec); });
    return std::nullopt;
}

/// Calls the command if a value of that type under the key concerns it, and returns true if so. `reserve_ns`
/// is the longest that its keys stay reserved, and may be 0.
bool call_wait(WorkerCore& worker, KeyWait& wait, std::string_view key, std::optional<ValueType> type,
               int64_t reserve_ns) {
    if (type != awaited_type(*wait.spec) && !reads_in_group(*wait.spec)) return false;
    if ((moves_element(wait) && key != wait.keys.front()) || wait.handle->peer_left()) return false;
    const int64_t until_ns = reserve_ns == 0 ? 0 : worker.node.environment.clock.monotonic_ns() + reserve_ns;
    return worker.node.key_waits.call(wait, until_ns);
}

/// Calls the whole queue that `silent` has left, if the key still has something for it. Any number of the
/// next waiters may belong to the same node, and each would cost a timeout. Returns false if the shard is
/// locked.
bool call_rest_of_queue(WorkerCore& worker, const KeyWait& silent, const std::string& key) {
    KeyWaits& waits = worker.node.key_waits;
    Waits firsts = waits.firsts(silent.db, key);
    std::erase_if(firsts, [&](const auto& first) { return first->queue != silent.queue; });
    if (firsts.empty()) return true;
    for (const SlotId slot : worker.run.colocation.slots_of(key)) {
        const CellName name(worker.run.databases.stored(silent.db), key, slot);
        const KeyRef at = make_key_ref(name.view(), worker.run.store.hash_seed());
        if (!worker.locks.try_take_one(at.shard())) return false;
        (void)load_in_place(worker.run.store, 0, at);  // the value may have left memory since it was written
        Waits served = firsts;
        const std::optional<ValueType> type = look_at_cell(worker.run.store, at, served);
        worker.locks.release();
        walk_waits(waits, key, std::move(served), [&](KeyWait& wait) {
            call_wait(worker, wait, key, type, kShortReservationNs);
            return Next::wait;
        });
    }
    return true;
}

/// On a cluster: see key_waits.h. The slot's shard must be locked.
void call_first_waiters(WorkerCore& worker, DbId db, const std::string& key, SlotId slot,
                        int64_t reserve_ns) {
    const KeyWaits& waits = worker.node.key_waits;
    Waits firsts = waits.firsts(db, key);
    if (firsts.empty()) return;
    const CellName name(worker.run.databases.stored(db), key, slot);
    const KeyRef at = make_key_ref(name.view(), worker.run.store.hash_seed());
    const std::optional<ValueType> type = look_at_cell(worker.run.store, at, firsts);
    // A command waits for a moving key in both slots. Two calls for one element would let waiters overtake.
    const bool is_moving = worker.run.colocation.is_moving(key);
    walk_waits(waits, key, std::move(firsts), [&](KeyWait& wait) {
        if (is_moving && std::ranges::count(wait.shards, at.shard()) == 0) return Next::wait;
        if (!call_wait(worker, wait, key, type, reserve_ns)) return Next::wait;
        if (awaited_type(*wait.spec) != ValueType::stream) return Next::none;
        return wait.queue.kind == KeyWait::Kind::of_group ? Next::queue : Next::wait;
    });
}

/// Returns false if another thread holds the shard.
bool lock_and_call(WorkerCore& worker, DbId db, const std::string& key, int64_t reserve_ns) {
    if (worker.node.key_waits.firsts(db, key).empty()) return true;
    for (const SlotId slot : worker.run.colocation.slots_of(key)) {
        if (!worker.locks.try_take_one(shard_of(slot))) return false;
        call_first_waiters(worker, db, key, slot, reserve_ns);
        worker.locks.release();
    }
    return true;
}

/// True if the rest of the wait's queue would get as little from the key. The queue of a move's target also
/// has the waits for which that key is the source.
bool speaks_for_queue(const KeyWait& wait, std::string_view key) {
    return wait.queue.kind == KeyWait::Kind::of_group ||
           (wait.queue.kind == KeyWait::Kind::of_length && key == wait.keys.front());
}

Next serve(WorkerCore& worker, KeyWait& wait, const std::string& key) {
    if (!wait.take(State::running)) return Next::wait;
    if (wait.handle->peer_left()) {  // the elements would be lost; its own thread ends the wait
        wait.state.store(State::waiting);
        return Next::wait;
    }
    switch (attempt(worker, wait, key)) {
        case Attempt::key_is_gone:
            return Next::none;
        case Attempt::still_waits:  // for another type, more elements, or entries that others were given
            return speaks_for_queue(wait, key) ? Next::queue : Next::wait;
        case Attempt::locked:
            wait.state.store(State::waiting);
            serve_later(worker, wait.db, key);
            return Next::none;
        case Attempt::replied:
            break;
    }
    worker.node.key_waits.remove(wait);
    wait.state.store(State::replied);
    wait.handle->wake();
    return Next::wait;
}

void serve_key(WorkerCore& worker, DbId db, const std::string& key) {
    if (worker.coordinator != nullptr) {
        // After a merge the waiters will probably run on another node, so they reserve nothing here.
        if (!lock_and_call(worker, db, key, 0)) serve_later(worker, db, key);
        return;
    }
    const KeyWaits& waits = worker.node.key_waits;
    walk_waits(waits, key, waits.firsts(db, key), [&](KeyWait& wait) { return serve(worker, wait, key); });
}

}  // namespace

ValueType awaited_type(const CommandSpec& spec) {
    return (spec.categories & kCatStream) != 0      ? ValueType::stream
           : (spec.categories & kCatSortedSet) != 0 ? ValueType::zset
                                                    : ValueType::list;
}

bool reads_in_group(const CommandSpec& spec) {
    return awaited_type(spec) == ValueType::stream && (spec.flags & kWrite) != 0;
}

KeyWait::Queue queue_of_wait(const CommandSpec& spec, Args args, Block& block) {
    if (const auto name_at = static_cast<size_t>(queue_name_at(block)); name_at != 0)
        return {reads_in_group(spec) ? KeyWait::Kind::of_group : KeyWait::Kind::of_length,
                std::string(args[name_at])};
    return {reads_in_group(spec) ? KeyWait::Kind::claiming : KeyWait::Kind::plain, {}};
}

void begin_key_wait(WorkerCore& worker, ClientCore& client, const CommandSpec& spec, Args args) {
    // A group's reader updates its consumer's time. That write must wake no waiter, or two readers would wake
    // each other for ever.
    worker.run.ready.clear();
    auto wait = std::make_shared<KeyWait>();
    wait->spec = &spec;
    if (client.state->block.words.empty())
        wait->words.assign(args.begin(), args.end());
    else
        wait->words = std::move(client.state->block.words);
    wait->queue = queue_of_wait(spec, args, client.state->block);
    std::vector<KeyPosition> positions;
    find_keys(spec, args, positions);
    for (const KeyPosition& position : positions)
        wait->keys.emplace_back(args[static_cast<size_t>(position.index)]);
    if (worker.coordinator != nullptr)
        for (const std::string& key : wait->keys) wait->shards.push_back(worker.run.shard_of_key(key));
    wait->db = static_cast<DbId>(client.state->db.load());
    wait->protocol = client.reply.protocol();
    wait->user = client.state->user;
    wait->users_generation = client.state->access_generation;
    wait->handle = client.handle;
    wait->again_ms = again_ms(client.state->block);
    if (client.waits_until) client.state->block.deadline_ms = *client.waits_until;
    if (const auto& called = client.called_wait; called != nullptr && called->keys == wait->keys) {
        wait->ticket = called->ticket;  // it was called in vain
        worker.node.key_waits.release(*std::exchange(client.called_wait, nullptr));
    }
    worker.node.key_waits.add(wait);
    client.key_wait = std::move(wait);
    if (worker.coordinator != nullptr) worker.coordinator->tell_blocked(client);
}

void call_next(WorkerCore& worker, const KeyWait& wait) {
    for (const std::string& key : wait.keys) serve_later(worker, wait.db, key);
}

void pass_call_on(WorkerCore& worker, std::shared_ptr<KeyWait> wait) {
    worker.host.post([&worker, wait = std::move(wait)] {
        const int64_t reserve_ns = wait->reserves_until_ns == 0 ? 0 : kReservationNs;
        const auto call = [&](const std::string& key) {
            return lock_and_call(worker, wait->db, key, reserve_ns);
        };
        if (worker.scripting == nullptr && std::ranges::all_of(wait->keys, call))
            worker.node.key_waits.release(*wait);
        else
            pass_call_on(worker, wait);
    });
}

void call_under_locks(WorkerCore& worker, ClientCore& client, const CommandSpec& spec) {
    if (is_housekeeping(spec)) return;
    worker.frame.close();
    auto& ready = worker.run.ready;
    const std::shared_ptr<KeyWait> own = std::exchange(client.called_wait, nullptr);
    // It may have failed, or taken from another key than it was called for.
    if (own != nullptr && (own->spec->flags & kWrite) != 0)
        for (const std::string& key : own->keys) ready.emplace_back(own->db, key);
    std::set<std::pair<DbId, std::string>> seen;
    for (auto& noted : std::exchange(ready, {})) {
        if (!seen.insert(noted).second) continue;
        bool is_locked = false;
        for (const SlotId slot : worker.run.colocation.slots_of(noted.second)) {
            if (!worker.locks.holds(shard_of(slot))) continue;
            call_first_waiters(worker, noted.first, noted.second, slot, kReservationNs);
            is_locked = true;
        }
        if (!is_locked) ready.push_back(std::move(noted));
    }
    if (own != nullptr) worker.node.key_waits.release(*own);
}

void begin_remote_call(WorkerCore& worker, ClientCore& client) {
    client.called_wait->call_expires_ns = worker.node.environment.clock.monotonic_ns() + kCallTimeoutNs;
    worker.wait_for_time(client);
}

void check_remote_call(WorkerCore& worker, ClientCore& client) {
    KeyWait& wait = *client.called_wait;
    if (wait.call_expires_ns == 0) return;
    const auto call_rest = [&](const std::string& key) { return call_rest_of_queue(worker, wait, key); };
    const bool has_expired = worker.node.environment.clock.monotonic_ns() >= wait.call_expires_ns;
    const bool all_were_called = wait.queue.kind == KeyWait::Kind::claiming;
    if (!has_expired || !(all_were_called || std::ranges::all_of(wait.keys, call_rest)))
        return worker.wait_for_time(client);
    wait.call_expires_ns = 0;
    worker.node.key_waits.release(wait);
}

void serve_waits_later(WorkerCore& worker) {
    for (auto& [db, key] : std::exchange(worker.run.ready, {})) serve_later(worker, db, std::move(key));
}

void serve_waits(WorkerCore& worker) {
    worker.locks.release();
    for (const DbId db : std::exchange(worker.run.ready_dbs, {}))
        for (std::string& key : worker.node.key_waits.keys_of(db))
            worker.run.ready.emplace_back(db, std::move(key));
    // Serving a move makes another key ready.
    while (!worker.run.ready.empty()) {
        auto ready = std::exchange(worker.run.ready, {});
        ready.erase(std::ranges::unique(ready).begin(), ready.end());
        for (const auto& [db, key] : ready) serve_key(worker, db, key);
    }
}

}  // namespace torc
