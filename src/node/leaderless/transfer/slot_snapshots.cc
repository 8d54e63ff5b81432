#include "node/leaderless/transfer/slot_snapshots.h"

#include <algorithm>
#include <atomic>

#include "engine/index/hash_index.h"
#include "engine/key_cursor.h"
#include "engine/table/table.h"
#include "repl/cell/cell.h"

namespace torc {

struct SlotSnapshots::Reading {
    static constexpr int64_t kBytesPerKey = 100;

    explicit Reading(Store& store) : cursor(store) {}

    void add(const WalkedKey& key) {
        if (!key.is_sound()) return;
        const auto cell = CellView::parse(key.value);
        snapshot.keys.push_back(
            {merkle_key_hash(key.key), {std::string(key.key), cell ? cell->digest() : 0}});
    }
    void finish() {
        has_failed = !cursor.read_noted([this](const WalkedKey& key) { add(key); });
        std::ranges::sort(snapshot.keys, {}, &LeafListing::Entry::hash);
        is_done.store(true);
    }

    // The reading thread has these until `is_done`.
    KeyCursor cursor;
    Snapshot snapshot;
    bool has_failed = false;
    std::atomic<bool> is_done{false};
};

SlotSnapshots::~SlotSnapshots() {
    store_.count_bytes(-static_cast<int64_t>(keys_) * Reading::kBytesPerKey);
}

size_t SlotSnapshots::count_keys(SlotId slot) const {
    const HashIndex* const index = store_.table(0, slot);
    const Table* const table = store_.table_reader(shard_of(slot)).get();  // the lock keeps it
    const TableRun* const run = table == nullptr ? nullptr : table->run(slot, 0);
    return (index == nullptr ? 0 : index->size()) + (run == nullptr ? 0 : run->entries);
}

void SlotSnapshots::take(SlotId slot, uint64_t slot_hash) {
    constexpr size_t kAlwaysFitting = 4, kMaxKeys = 128 << 10;
    if (kept_.size() >= kAlwaysFitting && keys_ >= kMaxKeys) return;
    const size_t keys = count_keys(slot);
    const auto reading = std::make_shared<Reading>(store_);
    reading->snapshot.slot_hash = slot_hash;
    reading->snapshot.keys.reserve(keys);
    reading->cursor.note_slots(slot, slot + 1u, [&](const WalkedKey& key) { reading->add(key); });
    kept_[slot] = {reading, keys, now_ms_};
    keys_ += keys;
    store_.count_bytes(static_cast<int64_t>(keys) * Reading::kBytesPerKey);
    host_.run_blocking([reading] { reading->finish(); });
}

const SlotSnapshots::Snapshot* SlotSnapshots::find(SlotId slot) {
    const auto found = kept_.find(slot);
    if (found == kept_.end() || !found->second.reading->is_done.load()) return nullptr;
    Kept& kept = found->second;
    kept.used_ms = now_ms_;
    if (!kept.is_outdated && !kept.reading->has_failed) return &kept.reading->snapshot;
    drop(slot);
    return nullptr;
}

void SlotSnapshots::outdate(SlotId slot) {
    if (const auto found = kept_.find(slot); found != kept_.end()) found->second.is_outdated = true;
}

bool SlotSnapshots::is_reading(ShardId shard) const {
    return std::ranges::any_of(kept_, [&](const auto& each) {
        return shard_of(each.first) == shard && !each.second.reading->is_done.load();
    });
}

void SlotSnapshots::drop(SlotId slot) {
    const size_t keys = kept_.extract(slot).mapped().keys;
    keys_ -= keys;
    store_.count_bytes(-static_cast<int64_t>(keys) * Reading::kBytesPerKey);
}

void SlotSnapshots::age(int64_t now_ms) {
    // A snapshot has to last while the peer reads its own.
    constexpr int64_t kLeastIdleMs = 1000, kSlowestKeysPerMs = 20;
    now_ms_ = now_ms;
    for (auto next = kept_.begin(); next != kept_.end();) {
        auto& [slot, kept] = *next++;
        if (!kept.reading->is_done.load()) kept.used_ms = now_ms;
        if (now_ms - kept.used_ms > kLeastIdleMs + static_cast<int64_t>(kept.keys) / kSlowestKeysPerMs)
            drop(slot);
    }
}

}  // namespace torc
