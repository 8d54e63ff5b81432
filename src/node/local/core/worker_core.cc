// The methods of WorkerCore that commands call. The loop itself is in node/worker.cc.
#include "node/local/core/worker_core.h"

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include "commands/clients.h"
#include "commands/cluster_view.h"
#include "commands/node_view.h"
#include "engine/index/eviction_choice.h"
#include "keyspace/indexing/indexer.h"
#include "node/local/clients/client_core.h"
#include "node/local/core/cluster_hooks.h"

namespace torc {
namespace {

constexpr unsigned kEvictBudget = 64;             // keys per attempt
constexpr unsigned kEvictAttempts = 16;           // attempts before a command goes on all the same
constexpr unsigned kEvictInVain = 2;              // consecutive attempts that may free nothing
constexpr unsigned kEvictAttemptsFarAbove = 128;  // while commands with many keys outrun eviction
// On a cluster every replica repeats a deletion. So a small excess, as when the measured overhead has risen,
// is spread over many commands.
constexpr unsigned kEvictBudgetNearLimit = 16;
constexpr int64_t kNearLimitShare = 32;

/// A replica of another server evicts no keys, whatever `maxmemory-policy` says. It moves values to disk
/// instead.
class KeepsKeys final : public EvictionChoice {
  public:
    bool may_take_of(ShardId) override { return false; }
    Verdict judge(SlotId, const Record& record) override { return {Fate::unloads, record.expire_at_ms()}; }
    void take(SlotId, const Record&) override {}
    uint64_t promised_bytes() const override { return 0; }
};

}  // namespace

void WorkerCore::wait_for_log(ClientCore& client) {
    if (client.in_waiting) return;
    client.in_waiting = true;
    waiting.push_back(&client);
    note_waiting();
}

void WorkerCore::note_waiting() {
    // Other threads read the count, so it is written only when it changes.
    const size_t count = waiting.size() + (holds_answers() ? 1 : 0);
    if (waiting_count.load(std::memory_order_relaxed) != count)
        waiting_count.store(count, std::memory_order_release);
}

bool WorkerCore::holds_answers() const {
    return coordinator != nullptr && coordinator->holds_answers();
}

void WorkerCore::wait_for_time(ClientCore& client) {
    if (client.in_timed) return;
    client.in_timed = true;
    timed.push_back(&client);
}

int64_t WorkerCore::bytes_to_stay() const {
    const uint64_t promised = coordinator == nullptr ? 0 : coordinator->eviction_choice().promised_bytes();
    return static_cast<int64_t>(node.store->used_bytes()) -
           static_cast<int64_t>(promised + node.indexer->released_bytes());
}

bool WorkerCore::is_above_maxmemory() const {
    const int64_t limit = node.config.live.maxmemory_bytes.load();
    return limit != 0 && bytes_to_stay() > limit;
}

bool WorkerCore::make_room() {
    // Keys that are really evicted change what WATCHers see and count as changes.
    const auto on_evicted = [this](DbId db, std::string_view key) {
        node.indexer->note_eviction(db, key);
        const ShardId shard = make_key_ref(key, node.store->hash_seed()).shard();
        if (node.watches.any(shard)) node.watches.touch(shard, node.logical_db(db), key);
        if (!run.news.any_wish()) return;
        // Under the shard's lock, or the event of the key's next write could overtake this one.
        node.notifier.publish(KeyChange::What::evicted, node.logical_db(db), key);
        node.followers.publish_removal(node.logical_db(db), key);
    };
    locks.release();
    KeepsKeys keeps_keys;
    EvictionChoice* choice = coordinator == nullptr ? nullptr : &coordinator->eviction_choice();
    if (node.follow.epoch() != 0) choice = &keeps_keys;
    unsigned in_vain = 0;
    const int64_t limit = node.config.live.maxmemory_bytes.load();
    const int64_t excess = bytes_to_stay() - limit;
    const bool is_spread = coordinator != nullptr && node.evicts() && excess < limit / kNearLimitShare;
    const unsigned attempts = is_spread ? 1 : excess > limit / 16 ? kEvictAttemptsFarAbove : kEvictAttempts;
    const unsigned budget = is_spread ? kEvictBudgetNearLimit : kEvictBudget;
    for (unsigned attempt = 0; attempt < attempts && in_vain < kEvictInVain && is_above_maxmemory();
         ++attempt) {
        const int64_t before = bytes_to_stay();
        const bool helped = node.store->evict_step(batch, now_ms, budget, on_evicted, choice);
        if (!helped || node.store->eviction_rests(now_ms)) return helped;
        in_vain = bytes_to_stay() < before ? 0 : in_vain + 1;
        // A value can leave memory only after the log has written it.
        if (in_vain != 0 && is_above_maxmemory() && node.store->log_enabled()) node.store->log().flush();
    }
    // The remaining candidates are locked or wait for the disk. The log's buffer bounds the excess, and the
    // next command goes on evicting.
    return true;
}

void WorkerCore::begin_block(ClientCore& client) {
    const Block& block = client.state->block;
    const bool for_replicas = block.kind == Block::Kind::synced_by_replicas;
    client.waits_for_sync = block.kind == Block::Kind::synced || (for_replicas && block.arguments[0] != 0);
    if (client.waits_for_sync) node.request_sync();
    replica_waits |= for_replicas || block.kind == Block::Kind::replicated;
    if ((for_replicas || block.kind == Block::Kind::replicated) && coordinator == nullptr)
        node.followers.ask_all();
    if (for_replicas) (void)has_what_it_waits_for(client);
}

/// Repeats the client's CLIENT UNBLOCK. Returns false while the other client's command is still retrying.
static bool repeat_unblock(Clients& clients, Block& block) {
    const UnblockResult result =
        clients.unblock(static_cast<uint64_t>(block.arguments[0]), static_cast<Unblock>(block.arguments[1]));
    if (result == UnblockResult::try_again) return false;
    block.arguments[1] = static_cast<int64_t>(result);
    return true;
}

/// For waits on disks, replicas and the ring. Asks the replicas that haven't been asked.
bool WorkerCore::has_what_it_waits_for(ClientCore& client) {
    const ClientState& state = *client.state;
    const Block& block = state.block;
    if (block.kind == Block::Kind::replicated)
        return node.view->clients().writes_replicated(state) >= block.arguments[0];
    if (block.kind == Block::Kind::unblock) return repeat_unblock(node.view->clients(), client.state->block);
    if (block.kind == Block::Kind::script_kill)
        return node.view->scripts().outcome_on_peers(static_cast<uint64_t>(block.arguments[0])).has_value();
    if (block.kind == Block::Kind::founding)
        return node.view->cluster()->founding_outcome(static_cast<uint64_t>(block.arguments[0])).has_value();
    if (block.kind == Block::Kind::level_change)
        return node.view->cluster()
            ->level_change_outcome(static_cast<uint64_t>(block.arguments[0]))
            .has_value();
    if (block.kind == Block::Kind::slot_map)
        return node.view->cluster()->picture().coordinators != Coordinators::provisional;
    const auto awaits_sync = [&] {
        return node.store->log_enabled() && !node.view->clients().writes_synced(state);
    };
    if (block.kind != Block::Kind::synced_by_replicas)
        return block.kind == Block::Kind::synced && !awaits_sync();
    if (coordinator != nullptr && client.cluster.writes != nullptr)
        coordinator->ask_synced(*client.cluster.writes);
    return node.view->clients().replicas_synced(state) >= block.arguments[1] &&
           (block.arguments[0] == 0 || !awaits_sync());
}

void WorkerCore::forget(ClientCore& client) {
    std::erase(clients, &client);
    std::erase(dirty, &client);
    std::erase(waiting, &client);
    std::erase(timed, &client);
    std::ranges::replace(walking, &client, static_cast<ClientCore*>(nullptr));
}

void WorkerCore::read_clock() {
    const NodeClock& clock = node.environment.clock;
    possible_lag_ms = clock.possible_lag_us() / 1000;  // first, because a lag ends after the time has moved
    if (node.cluster != nullptr) deadline_time_ms = clock.deadline_time_us() / 1000;
    const int64_t before_ms = std::exchange(now_ms, clock.wall_ms());
    const int64_t back_ms = before_ms - now_ms;
    if (__builtin_expect(back_ms < NodeClock::kMinStepUs / 1000, 1)) return;

    const auto move_back = [back_ms](int64_t& deadline_ms) {
        if (deadline_ms != 0) deadline_ms = std::max<int64_t>(deadline_ms - back_ms, 1);
    };
    for (ClientCore* const client : timed) move_back(client->state->block.deadline_ms);
    for (ClientCore* const client : clients)
        if (std::optional<int64_t>& until = client->waits_until) move_back(*until);
    if (index == 0) node.pause.move_back(back_ms);
}

// ---- A nested loop iteration serves the commands that need no data (gates.h: may_run_meanwhile). It leaves
// the slow command's locks, batch and parsed pipeline alone. On a cluster it serves only clients: the loop
// holds back frames and posted work (WorkerHost::serve_meanwhile), and the worker skips its executors.

bool WorkerCore::serve_meanwhile(ClientCore& busy) {
    auto kept_words = std::exchange(words, {});
    auto kept_prepared = std::exchange(prepared, {});
    auto kept_positions = std::exchange(key_positions, {});
    auto kept_walk = std::exchange(walking, {});
    const int64_t kept_now_ms = now_ms;
    // The busy client's earlier replies leave with that of its slow command.
    const bool was_dirty = busy.in_dirty;
    std::erase(dirty, &busy);
    busy.in_dirty = true;
    const Pause pause = std::exchange(busy.pause, Pause::script);
    const auto is_executor = [](const ClientCore* client) { return client->feeder != nullptr; };
    std::vector<ClientCore*> executors;
    std::ranges::copy_if(dirty, std::back_inserter(executors), is_executor);
    std::erase_if(dirty, is_executor);
    scripting = &busy;

    now_ms = node.environment.clock.wall_ms();
    const bool goes_on = host.serve_meanwhile();

    scripting = nullptr;
    dirty.insert(dirty.end(), executors.begin(), executors.end());
    busy.pause = pause;
    busy.in_dirty = was_dirty;
    if (was_dirty) dirty.push_back(&busy);
    now_ms = kept_now_ms;
    walking = std::move(kept_walk);
    key_positions = std::move(kept_positions);
    prepared = std::move(kept_prepared);
    words = std::move(kept_words);
    return goes_on;
}

/// Wakes the clients that wait for a slow script's shard, so that their next attempt answers BUSY.
void WorkerCore::wake_locked_out() {
    if (!node.running_script.takes_long()) return;
    for (ClientCore* client : clients) {
        if (client->pause != Pause::lock || client->feeder != nullptr) continue;
        client->locked_out = true;
        client->handle->wake();
    }
}

}  // namespace torc
