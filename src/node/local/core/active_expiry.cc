#include "node/local/core/active_expiry.h"

#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "keyspace/expired_as.h"
#include "keyspace/stored_pages.h"
#include "node/local/core/worker_core.h"

namespace torc {
namespace {

constexpr unsigned kKeysPerSlice = 1000;  // a millisecond or so

void add_paged_fields(Store& store, DbId physical, const ExpiredKey& key, KeyChange& change) {
    const auto owner = pages_of_expired_fields(change, key.value);
    if (!owner) return;
    const SlotId slot = make_key_ref(key.name, store.hash_seed()).slot;
    const PagePlace home = store.home_of_pages({physical, slot}, owner->collection);
    // RENAME may have left the pages in another shard. Waiting for that lock could deadlock.
    std::unique_lock lock(store.shard_lock(shard_of(home.slot)), std::defer_lock);
    if (shard_of(home.slot) != shard_of(slot) && !lock.try_lock()) return;
    StoredPages pages(store, home.slot, owner->collection, nullptr, home.db);
    add_expired_fields(change, key.value, pages);
}

/// Tells watchers, replicas and subscribers, under the shard's lock. An expiry needn't wait for the log.
void tell(NodeCore& node, DbId physical, const ExpiredKey& key) {
    const ShardId shard = make_key_ref(key.name, node.store->hash_seed()).shard();
    if (node.watches.any(shard)) node.watches.touch_expired(shard, node.logical_db(physical), key.name);
    if (node.news_wishes.load(std::memory_order_relaxed) == 0) return;
    node.followers.publish_removal(node.logical_db(physical), key.name);
    KeyChange change = expired_as(node.logical_db(physical), key.name, key.type, key.value, key.expire_at_ms);
    if ((node.news_wishes.load(std::memory_order_relaxed) & KeyNews::kFields) != 0)
        add_paged_fields(*node.store, physical, key, change);
    node.notifier.publish(std::move(change));
}

/// Keys that the I/O thread has to look at, by logical database.
struct ExpiredNames {
    std::vector<std::pair<DbId, std::string>> hashes;   // in which only some fields have expired
    std::vector<std::pair<DbId, std::string>> streams;  // whose groups may have blocked readers
};

ExpiredNames expire_cold(NodeCore& node) {
    ExpiredNames names;
    const unsigned removed =
        node.store->expire_cold(node.environment.clock.wall_ms(), [&](DbId db, const ExpiredKey& key) {
            if (key.type == ValueType::stream) names.streams.emplace_back(node.logical_db(db), key.name);
            if (key.only_fields)
                names.hashes.emplace_back(node.logical_db(db), key.name);
            else
                tell(node, db, key);
        });
    node.expired_cold.fetch_add(removed, std::memory_order_relaxed);
    node.expiring_cold.store(false, std::memory_order_release);
    return names;
}

}  // namespace

bool ActiveExpiry::is_on() const {
    const NodeCore& node = worker_.node;
    return node.active_expire.load() && !node.pause.holds(true, worker_.now_ms) && node.follow.epoch() == 0 &&
           !node.importing.load();
}

void ActiveExpiry::on_timer() {
    if (!posted_) run_slice();
    NodeCore& node = worker_.node;
    if (!hashes_->is_full() && node.store->cold_expiries_wait(worker_.now_ms) &&
        !node.expiring_cold.exchange(true))
        start_cold_task();
}

void ActiveExpiry::start_cold_task() {
    worker_.host.run_blocking(
        [this, &node = worker_.node, &host = worker_.host, lives = std::weak_ptr(lives_)] {
            ExpiredNames names = expire_cold(node);
            if (names.hashes.empty() && names.streams.empty()) return;
            host.post([this, lives, names = std::move(names)] {
                if (lives.expired()) return;
                for (const auto& [db, key] : names.hashes) hashes_->add(db, key);
                for (const auto& [db, key] : names.streams) note_stream(db, key);
            });
        });
}

void ActiveExpiry::note_stream(DbId db, std::string_view key) {
    if (worker_.run.has_waiting()) worker_.run.ready.emplace_back(db, key);
}

void ActiveExpiry::run_slice() {
    posted_ = false;
    if (worker_.scripting != nullptr) return;  // the next tick goes on
    NodeCore& node = worker_.node;
    if (node.follow.epoch() != 0 || hashes_->is_full()) return;
    const unsigned looked_at =
        node.store->expire_step(worker_.batch, worker_.now_ms, worker_.index, worker_.count, kKeysPerSlice,
                                [&](DbId db, const ExpiredKey& key) {
                                    if (key.only_fields) return hashes_->add(node.logical_db(db), key.name);
                                    if (key.type == ValueType::stream)
                                        note_stream(node.logical_db(db), key.name);
                                    tell(node, db, key);
                                    KeyspaceCounters::add(worker_.counters.expired);
                                });
    node.flush_log();
    if (looked_at < kKeysPerSlice) return;
    posted_ = true;
    worker_.host.post([this] { run_slice(); });
}

}  // namespace torc
