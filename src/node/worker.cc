#include "node/worker.h"

#include <algorithm>

#include "base/check.h"
#include "base/config/consistency.h"
#include "base/scratch.h"
#include "commands/cluster_view.h"
#include "commands/node_view.h"
#include "commands/persistence.h"
#include "keyspace/cells/cell_keyspace.h"
#include "node/coordinator.h"
#include "node/leaderless/cleanup/field_expirer.h"
#include "node/local/clients/client_core.h"
#include "node/local/core/disk_health.h"
#include "node/local/core/worker_core.h"
#include "node/local/dispatch/disk_faults.h"
#include "node/local/dispatch/serve_waits.h"
#include "node/local/psync/snapshots.h"
#include "node/local/search/search_service.h"
#include "node/node.h"
#include "node/peers/kept_message_bytes.h"
#include "script/interpreter.h"
#include "stats/usage_stats.h"

namespace torc {
namespace {

constexpr int kRoundsPerTurn = 8;
constexpr size_t kClientsPerTick = 256;  // looked at for memory they don't need

}  // namespace

struct Worker::Impl : WorkerCore {
    using WorkerCore::WorkerCore;

    /// For a single node. A cluster's Expirer has its own.
    FieldExpirer fields{*this, [this](std::string_view) { return expiry.is_on(); }};
};

WorkerCore::WorkerCore(NodeCore& node_core, WorkerHost& worker_host, unsigned worker_index, unsigned workers)
    : ClientThread{worker_host, *node_core.store, node_core.config.live, node_core.client_memory},
      node(node_core),
      index(worker_index),
      count(workers),
      rng(node_core.environment.random_seed + 0x51ed270b * (worker_index + 1)),
      locks(*node_core.store),
      run(*node_core.store, node_core.watches, batch, locks, counters),
      stats(node_core.command_stats.thread(worker_index)) {
    if (node.cluster != nullptr) {
        // One database, as in Redis Cluster.
        keyspaces.push_back(std::make_unique<CellKeyspace>(run, keyspaces, 0));
        coordinator = std::make_unique<Coordinator>(*this);
    } else {
        const auto databases = static_cast<unsigned>(node.config.live.databases.load());
        for (unsigned db = 0; db < databases; ++db)
            keyspaces.push_back(std::make_unique<StoreKeyspace>(run, keyspaces, db));
    }
    run.element_waits = &node.key_waits.count();
    run.news.wishes = &node.news_wishes;
    run.past = node.snapshots.get();
    if (node.cluster == nullptr && node.snapshots != nullptr) run.pages.snapshots = &node.snapshots->pages;
    now_ms = node.environment.clock.wall_ms();
    std::lock_guard guard(node.workers_mutex);
    node.workers.push_back(this);
}

WorkerCore::~WorkerCore() {
    {
        // Others look at what's below under this mutex.
        std::lock_guard guard(node.workers_mutex);
        std::erase(node.workers, this);
    }
    if (coordinator != nullptr) coordinator_of(*this).stop();
    coordinator = nullptr;
}

bool WorkerCore::has_new_answers() const {
    return coordinator != nullptr && coordinator->has_new_answers() && scripting == nullptr;
}

void WorkerCore::begin_turn() {
    if (scripting != nullptr) return;  // a part of the turn under way
    read_clock();
    if (__builtin_expect(coordinator != nullptr, 0)) {
        const LiveSettings& live = node.config.live;
        run.siblings.usual = static_cast<SiblingPolicy>(live.sibling_policy.load(std::memory_order_relaxed));
        run.siblings.usual_most = static_cast<size_t>(live.max_siblings.load(std::memory_order_relaxed));
        coordinator->begin_turn();
    }
}

void WorkerCore::end_turn() {
    if (__builtin_expect(scripting != nullptr, 0)) {
        // The script's command may hold on to what others have freed.
        if (!dirty.empty()) send_round();
        return;
    }
    if (__builtin_expect(coordinator != nullptr, 0)) coordinator->end_turn();
    // Letting a client go on may make more output; a few rounds, then the others have their turn.
    for (int round = 0; round < kRoundsPerTurn && (!dirty.empty() || has_new_answers()); ++round)
        send_round();
    if (!dirty.empty()) host.post([] {});
    if (__builtin_expect(coordinator != nullptr, 0)) coordinator->send_frames();
    if (!node.replies_wait_for_log()) node.flush_log();
    node.store->quiescent(index);
}

void WorkerCore::send_round() {
    bool held = !waiting.empty() || has_new_answers();
    for (ClientCore* client : dirty) {
        client->mark_replies();
        held |= !client->marks.empty() || client->waits_for_sync;
    }
    node.client_memory.evict_if_needed(dirty);
    Lsn durable = 0;
    if (held) {
        if (node.replies_wait_for_log() && node.store->log_enabled()) unflushed_lsn = node.store->log().last_lsn();
        finish_flush();
        durable = node.durable_lsn();
    }
    // A send may close its client, which leaves the lists: see forget().
    walking.swap(dirty);
    for (ClientCore* client : walking) client->in_dirty = false;
    for (size_t i = 0; i < walking.size(); ++i) {
        ClientCore* client = walking[i];
        if (client == nullptr) continue;
        if (!client->release(durable) || client->waits_for_sync) wait_for_log(*client);
        if (!client->awaits_exec_reply()) client->port.send();
    }
    walking.clear();
    if (has_new_answers()) coordinator->release_answers(durable);
    note_waiting();
    if (waiting_count.load(std::memory_order_relaxed) == 0) return;
    // The log may have got further between the look at it above and our being known to wait; whoever moved it
    // then didn't post (notify_log_progress has the other half of this pair of fences).
    std::atomic_thread_fence(std::memory_order_seq_cst);
    finish_flush();
    const bool synced = coordinator != nullptr && coordinator->has_synced_answers();
    if (node.durable_lsn() != durable || synced || node.log_is_failing()) release_waiting();
}

/// If another thread is writing, the log reports when it has finished, and release_waiting() calls this again.
void WorkerCore::finish_flush() {
    if (unflushed_lsn == 0) return;
    Log& log = node.store->log();
    if (log.written_lsn() < unflushed_lsn && !log.flush() && log.state() == Log::State::ok) return;
    unflushed_lsn = 0;
    if (node.sync_before_reply() && node.sync_wanted) node.sync_wanted();
}

void WorkerCore::release_waiting() {
    if (scripting != nullptr && coordinator != nullptr) return host.post([this] { release_waiting(); });
    progress_posted.store(false, std::memory_order_release);
    Lsn durable;
    do {
        durable = node.durable_lsn();
        const Lsn synced = node.store->log().synced_lsn();
        const bool failing = node.log_is_failing();
        walking.swap(waiting);
        waiting_count.store(0, std::memory_order_relaxed);
        for (ClientCore* client : walking) client->in_waiting = false;
        for (size_t i = 0; i < walking.size(); ++i)
            if (walking[i] != nullptr) release_one(i, durable, synced, failing);
        walking.clear();
        if (holds_answers()) {
            coordinator->release_answers(durable);
            if (failing) coordinator->refuse_answers();
        }
        note_waiting();
        std::atomic_thread_fence(std::memory_order_seq_cst);
        finish_flush();
    } while (waiting_count.load(std::memory_order_relaxed) != 0 && node.durable_lsn() != durable);
}

void WorkerCore::release_one(size_t at, Lsn durable, Lsn synced, bool failing) {
    ClientCore& client = *walking[at];
    if (client.pause == Pause::script) return wait_for_log(client);
    if (!client.release(durable)) {
        if (failing)
            client.answer_in_doubt();
        else
            wait_for_log(client);
    }
    if (client.waits_for_sync && synced >= client.state->block.lsn && has_what_it_waits_for(client))
        client.finish_block(false);
    else if (client.waits_for_sync)
        wait_for_log(client);
    if (client.pause == Pause::room) {
        client.resume();
        if (walking[at] != nullptr && client.pause == Pause::room) wait_for_log(client);
    }
    if (walking[at] != nullptr && client.sendable() != 0) client.port.send();
}

void WorkerCore::on_timer() {
    if (node.loading.load()) return;
    wake_locked_out();
    if (scripting != nullptr) return check_deadlines();
    TORC_CHECK(!frame.is_open());  // Invariant 12
    check_disk();
    if (index == 0) {
        node.memory_overhead.sample(store, node.followers.bytes() + node.base_memory_bytes.load() +
                                               node.search->query_bytes() + kept_message_bytes.load());
        node.followers.on_timer(now_ms);
        node.usage->on_timer(now_ms);
    }
    if (coordinator != nullptr) {
        coordinator->on_timer();
    } else if (expiry.is_on()) {
        expiry.on_timer();
        serve_waits_later(*this);
    }
    if (is_above_maxmemory()) make_room();
    run.names_ahead.age(now_ms);

    check_deadlines();
    shrink_quiet_clients();
    release_if_large(words, key_positions, run.known, run.changes, run.patched_changes);
    if (run.cells != nullptr) static_cast<CellKeyspace&>(*keyspaces[0]).release_scratch();
    wake_listeners_for_new_rules();
    std::erase_if(pins_left, [this](const ColdFetch::Pin& pin) {
        const KeyRef key = make_key_ref(pin.name, pin.slot, node.store->hash_seed());
        ShardLock& lock = node.store->shard_lock(key.shard());
        if (!lock.try_lock()) return false;
        node.store->unpin(pin.db, key);
        lock.unlock();
        return true;
    });
    for (ShardId shard = static_cast<ShardId>(index); shard < kShards;
         shard = static_cast<ShardId>(shard + count)) {
        ShardLock& lock = node.store->shard_lock(shard);
        if (!node.watches.any(shard) || !lock.try_lock()) continue;
        node.watches.sweep(shard);
        lock.unlock();
    }
}

void WorkerCore::check_disk() {
    DiskHealth& health = *node.disk_health;
    if (index == 0) health.on_tick(host);
    if (node.log_is_abandoned.load()) release_waiting();
    if (const uint64_t times = health.times_yielded(); std::exchange(times_yielded, times) != times)
        reroute_blocked_commands(*this);
}

void WorkerCore::check_deadlines() {
    walking.swap(timed);
    for (ClientCore* client : walking) client->in_timed = false;
    for (size_t i = 0; i < walking.size(); ++i)
        if (walking[i] != nullptr) check_deadline(*walking[i]);
    walking.clear();
}

void WorkerCore::check_deadline(ClientCore& client) {
    if (scripting != nullptr && client.feeder != nullptr) return wait_for_time(client);
    if (client.called_wait != nullptr) check_remote_call(*this, client);
    if (client.pause == Pause::client_pause) {
        client.resume();  // looks again, and comes back here if it has to
        return;
    }
    if (client.pause != Pause::block) return;
    const Block& block = client.state->block;
    if (block.kind == Block::Kind::backup &&
        node.view->persistence().backups_ended() > static_cast<uint64_t>(block.arguments[0])) {
        client.finish_block(false);
        return;
    }
    if (block.kind == Block::Kind::repair) {
        const ClusterView* cluster = node.view->cluster();
        if (cluster == nullptr || cluster->repair_report(static_cast<uint64_t>(block.arguments[0]))) {
            client.finish_block(false);
            return;
        }
    }
    if (has_what_it_waits_for(client)) {
        client.finish_block(false);
        return;
    }
    const int64_t again_ms = client.key_wait == nullptr ? 0 : client.key_wait->again_ms.load();
    if (again_ms != 0 && again_ms <= now_ms) call_next(*this, *client.key_wait);
    const int64_t deadline = block.deadline_ms;
    if (deadline != 0 && deadline <= now_ms)
        client.finish_block(true);
    else
        wait_for_time(client);
}

void WorkerCore::end_replica_waits() {
    if (!std::exchange(replica_waits, false)) return;
    walking.swap(timed);
    for (ClientCore* client : walking) client->in_timed = false;
    for (size_t i = 0; i < walking.size(); ++i) {
        ClientCore* const client = walking[i];
        if (client == nullptr) continue;
        const Block::Kind kind = client->state->block.kind;
        const bool waits = client->pause == Pause::block &&
                           (kind == Block::Kind::replicated || kind == Block::Kind::synced_by_replicas);
        if (waits && has_what_it_waits_for(*client)) {
            client->finish_block(false);
            continue;
        }
        replica_waits |= waits;
        wait_for_time(*client);
    }
    walking.clear();
}

void WorkerCore::shrink_quiet_clients() {
    for (size_t i = 0; i < std::min(kClientsPerTick, clients.size()); ++i) {
        quiet_check = quiet_check + 1 < clients.size() ? quiet_check + 1 : 0;
        clients[quiet_check]->shrink();
    }
}

void WorkerCore::wake_listeners_for_new_rules() {
    const uint64_t generation = node.users.generation();
    if (std::exchange(users_generation, generation) == generation) return;
    for (ClientCore* client : clients)
        if (is_listening(*client->state)) client->handle->wake();
}

Worker::Worker(Node& node, WorkerHost& host, unsigned index, unsigned workers)
    : impl_(std::make_unique<Impl>(node.core(), host, index, workers)) {
    impl_->expiry.hand_hashes_to(impl_->fields);
}
Worker::~Worker() = default;

void Worker::begin_turn() {
    impl_->begin_turn();
}
void Worker::end_turn() {
    impl_->node.search->end_turn(*impl_);
    impl_->end_turn();
}
void Worker::note_turn(uint64_t duration_ns) {
    if (duration_ns > impl_->longest_turn_ns.load(std::memory_order_relaxed))
        impl_->longest_turn_ns.store(duration_ns, std::memory_order_relaxed);
}
void Worker::on_timer() {
    impl_->on_timer();
    impl_->fields.on_timer();
    impl_->node.search->on_timer(*impl_);
}
void Worker::going_idle() {
    impl_->node.store->offline(impl_->index);
}
void Worker::back_from_idle() {
    impl_->node.store->quiescent(impl_->index);
}
BusUser& Worker::bus_user() {
    return coordinator_of(*impl_);
}
WorkerCore& Worker::core() {
    return *impl_;
}

}  // namespace torc
