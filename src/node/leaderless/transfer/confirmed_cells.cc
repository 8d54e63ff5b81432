#include "node/leaderless/transfer/confirmed_cells.h"

#include <bitset>
#include <mutex>
#include <string>
#include <vector>

#include "base/mutant.h"
#include "keyspace/cells/merge_guard.h"
#include "keyspace/keyspace.h"

namespace torc {

ConfirmedCells::ConfirmedCells(Store& store, ClusterCore& cluster, ShardId shard, uint64_t epoch)
    : cells_(store, cluster),
      keys_(store, 0, KeyCursor::LogReads::deferred),
      shard_(shard),
      epoch_(epoch),
      cursor_(Store::first_scan_cursor(shard)) {
    for (unsigned i = 0; i < kSlotsPerShard; ++i)
        hashes_[i] = cluster.slot_hash_of_all_keys(slot_in_shard(shard_, i));
}

void ConfirmedCells::exclude(const KeyDigest& key) {
    is_over_ |= unconfirmed_.size() == kMaxUnconfirmed;
    if (!is_over_ && !mutant("foreign-data-dropped")) unconfirmed_.insert(entry_hash(key.key, key.digest));
}

size_t ConfirmedCells::drop_more(int64_t now_ms) {
    constexpr unsigned kLockHolds = 16;
    size_t dropped = 0;
    for (unsigned n = 0; n < kLockHolds && !is_over_; ++n) {
        std::vector<LogAddress> in_log;
        const auto walk_on = [&](const KeyCursor::Visit& visit) {
            const auto next = keys_.walk_buckets(cursor_, [&](const WalkedKey& key) {
                key.state == WalkedKey::State::unread ? in_log.push_back(key.address) : visit(key);
            });
            cursor_ = next.value_or(0);
            is_over_ = cursor_ == 0;
        };
        auto lock = keys_.lock_bucket(cursor_);
        dropped += drop(walk_on, now_ms);
        lock.unlock();
        for (const LogAddress address : in_log) {
            (void)keys_.read_record(address, [&](const WalkedKey& key) {
                const std::lock_guard guard(*lock.mutex());
                dropped += drop([&](const KeyCursor::Visit& visit) { visit(key); }, now_ms);
            });
        }
    }
    return dropped;
}

size_t ConfirmedCells::drop(const Walk& walk, int64_t now_ms) {
    Store& store = cells_.store();
    ClusterCore& cluster = cells_.cluster();
    const auto topology = cluster.topology();
    if (topology->ring->epoch() != epoch_) {
        is_over_ = true;
        return 0;
    }
    std::bitset<kSlotsPerShard> is_unchanged;
    for (unsigned i = 0; i < kSlotsPerShard; ++i)
        is_unchanged[i] = cluster.slot_hash_of_all_keys(slot_in_shard(shard_, i)) == hashes_[i];

    const MergeGuard guard(cluster, *topology);
    std::vector<std::string> names;  // a walk doesn't allow erasing the keys in memory
    walk([&](const WalkedKey& key) {
        const auto cell = key.is_sound() ? CellView::parse(key.value) : std::nullopt;
        if (!cell || guard.refuses(key.key) || cluster.pinned_copies.is_pinned(key.key)) return;
        const SlotId its_slot = key_slot(key.key);
        if (shard_of(its_slot) == shard_ && is_unchanged[its_slot % kSlotsPerShard] &&
            !unconfirmed_.contains(entry_hash(key.key, cell->digest())) && keys_.load(key) != nullptr)
            names.emplace_back(key.key);
    });

    size_t dropped = 0;
    store.begin(batch_, now_ms);
    for (const std::string& name : names) {
        const KeyRef key = make_key_ref(name, store.hash_seed());
        Record* const record = store.lookup(0, key).record;
        if (record == nullptr) continue;  // it was visited twice
        cells_.forget(batch_, key, record);
        ++dropped;
    }
    store.commit(batch_);
    for (unsigned i = 0; i < kSlotsPerShard; ++i)
        if (is_unchanged[i]) hashes_[i] = cluster.slot_hash_of_all_keys(slot_in_shard(shard_, i));
    return dropped;
}

}  // namespace torc
