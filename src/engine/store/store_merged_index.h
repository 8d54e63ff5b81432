// The store as merges see it. tier/merged_index.h has the contracts and the thread rule.
#pragma once

#include <algorithm>
#include <array>
#include <optional>
#include <span>
#include <utility>

#include "engine/store/record_store.h"
#include "engine/store/store_index.h"
#include "engine/tier/merge_policy.h"
#include "engine/tier/merged_index.h"

namespace torc {

class StoreMergedIndex final : public MergedIndex {
  public:
    StoreMergedIndex(StoreIndex& index, RecordStore& records) : index_(index), records_(records) {}

    ShardLock& shard_lock(ShardId shard) override { return index_.shards[shard].lock; }

    std::vector<SpaceId> spaces() override {
        std::vector<SpaceId> found;
        for (size_t i = 0; i < index_.spaces.size(); ++i) {
            const auto db = static_cast<SpaceId>(i);
            if (index_.space(db) != nullptr) found.push_back(db);
        }
        return found;
    }

    Load load(ShardId shard, std::span<const SpaceId> among) override {
        Load sum;
        // After a merge the index still has the records that stay in the log. They are no reason for another.
        const ShardTier& tier = index_.tables.tier(shard);
        if (tier.was_merged && records_.shard_lsn(shard) <= tier.table->listing().watermark) return sum;
        for (const SpaceId db : among) {
            const DbSpace* const space = index_.space(db);
            if (space == nullptr) continue;
            const ShardCounts& part = space->parts[shard];
            const uint64_t entries = space->index_entries(shard);
            if (entries == 0) continue;
            sum.entries += entries - part.table_backed.count();
            sum.cold += entries - part.resident.count();
            sum.bytes += part.index_bytes.count() / entries * (entries - part.table_backed.count());
        }
        if (const ExpiryWheel* const wheel = index_.shards[shard].wheel.get())
            sum.bytes += wheel->size() * sizeof(ExpiryWheel::Ref);
        return sum;
    }

    uint64_t list_bucket(SpaceId db, SlotId slot, uint64_t position, std::span<const LogAddress> damaged,
                         std::vector<LogAddress>& into) override {
        if (!index_.exists(db, slot)) return HashIndex::kEndPosition;
        std::optional<WriteBatch> batch;  // few buckets need one
        const auto log_again = [&](Record* record) {
            if (!batch) records_.begin(batch.emplace(), index_.clock.wall_ms());
            records_.touch_value(*batch, db, {record->key(), 0, slot}, record, record->value_size());
        };
        const uint64_t next = index_.space(db)->tables[slot].walk(position, [&](IndexEntry entry,
                                                                                HashIndex::Place) {
            if (entry.is_cold()) return into.push_back(entry.address());
            Record* const record = entry.record();
            if (is_table_backed(record) || !is_kept_in_tables(db, record->type())) return;
            const LogAddress address = record->address();
            if (record->dirty() || std::ranges::binary_search(damaged, address.units, {}, &LogAddress::units))
                log_again(record);
            else if (address && index_.log->is_written(address))
                into.push_back(address);
        });
        if (batch) records_.commit(*batch);
        return next;
    }

    uint64_t drop_bucket(SpaceId db, SlotId slot, uint64_t position) override {
        return index_.drop_merged(db, slot, position);
    }

    bool purge_wheel(ShardId id) override {
        StoreShard& shard = index_.shards[id];
        std::unique_ptr<ExpiryWheel>& purged = purged_[id];
        if (purged == nullptr) {
            if (shard.wheel == nullptr || shard.wheel->size() == 0) return false;
            purged = std::exchange(shard.wheel, std::make_unique<ExpiryWheel>(index_.clock.wall_ms()));
            shard.next_due.store(INT64_MAX, std::memory_order_relaxed);
        }
        const size_t before = purged->size();
        std::vector<ExpiryWheel::Ref> refs;
        purged->sweep(kPurgedPerHold, refs);
        index_.report(shard, -static_cast<int64_t>((before - purged->size()) * sizeof(ExpiryWheel::Ref)));
        for (const ExpiryWheel::Ref& ref : refs)
            if (is_needed(ref)) index_.note_expiry(shard, ref.db(), ref.slot(), ref.hash, ref.at_ms());
        if (purged->size() == 0) purged.reset();
        return purged != nullptr;
    }

    void uncount(const TableEntry& entry) override { index_.uncount(entry); }

    Census take_census(ShardId shard, SpaceId db) override {
        DbSpace& space = index_.make_space(db);
        const ShardCounts& part = space.parts[shard];
        Census census{{-part.keys.get(), -part.expires.get(), -part.expires_by_fields.get()}, {}};
        const auto count = [&](IndexEntry entry, HashIndex::Place) {
            if (entry.is_cold()) return census.cold.push_back(entry.address());
            if (const Record* const record = entry.record(); !is_table_backed(record))
                census.uncounted.add(record->type(), record->value(), record->expire_at_ms());
        };
        for (unsigned slot = shard * kSlotsPerShard; slot < (shard + 1U) * kSlotsPerShard; ++slot)
            for (uint64_t position = 0; position < HashIndex::kEndPosition;)
                position = space.tables[slot].walk(position, count);
        return census;
    }

    void add_counts(ShardId shard, SpaceId db, const KeyCounts& change) override {
        ShardCounts& part = index_.make_space(db).parts[shard];
        part.keys.add(change.keys);
        part.expires.add(change.expires);
        part.expires_by_fields.add(change.expires_by_fields);
    }

    void log_copies_again(std::span<const TableRange> ranges) override {
        if (!ranges.empty()) log_table_backed(shard_of(ranges.front().first.slot), ranges);
    }

    /// A table-backed record may be the only copy of a lost entry, and would vanish when it is unloaded.
    /// Shard locked; any thread.
    void log_table_backed(ShardId shard, std::span<const TableRange> ranges) {
        WriteBatch own_batch;
        for (const SpaceId db : spaces()) {
            for (unsigned i = 0; i < kSlotsPerShard; ++i) {
                const auto slot = slot_in_shard(shard, i);
                for (Record* const record : table_backed(db, slot)) {
                    const KeyRef key{record->key(), hash64(record->key(), index_.hash_seed), slot};
                    if (!is_in_ranges(ranges, {slot, db, table_position(key.hash)})) continue;
                    records_.begin(own_batch, index_.clock.wall_ms());
                    records_.touch_value(own_batch, db, key, record, record->value_size());
                    records_.commit(own_batch);
                }
            }
        }
    }

    MergeConditions conditions(TableMerging merging, bool is_disk_short) const {
        const uint64_t maxmemory = index_.maxmemory.load(std::memory_order_relaxed);
        const bool unloads =
            maxmemory >= kMinMemoryForTables && index_.policy.load() == MaxmemoryPolicy::noeviction;
        const bool is_full =
            index_.tables.is_active() || records_.used_bytes() >= maxmemory / 100 * kFullForTablesPercent;
        const bool is_eager = merging == TableMerging::eager;
        return {.maxmemory = maxmemory,
                .fixed_bytes = fixed_bytes(unloads && is_full),
                .may_add_tables = index_.admits_deltas &&
                                  (is_eager || (merging == TableMerging::automatic && unloads && is_full)),
                .is_eager = is_eager,
                .is_disk_short = is_disk_short};
    }

    /// True when unloading values can't free much more.
    bool is_memory_exhausted() const {
        const uint64_t maxmemory = index_.maxmemory.load(std::memory_order_relaxed);
        const uint64_t full = maxmemory / 100 * kFullForTablesPercent;
        return maxmemory != 0 && records_.used_bytes() > full &&
               records_.used_bytes() > full + records_.stats().record_bytes;
    }

    void unload_table_backed(SpaceId db, SlotId slot) {
        const std::lock_guard guard(shard_lock(shard_of(slot)));
        for (Record* const record : table_backed(db, slot)) {
            if (record->pinned()) continue;
            const SlotIndex w = index_.where(db, slot);
            index_.unload(w, record, place_in(w.table, hash64(record->key(), index_.hash_seed), record));
        }
    }

  private:
    /// Search indexes can take most of memory. They show only as what the records and their index leave over.
    uint64_t fixed_bytes(bool is_pressed) const {
        const uint64_t known = index_.tables.fixed_bytes() + records_.other_bytes();
        if (!is_pressed) return known;
        const StoreStats stats = records_.stats();
        const uint64_t used = records_.used_bytes();
        return std::max(known, used - std::min(used, stats.record_bytes + stats.index_bytes));
    }

    static constexpr size_t kPurgedPerHold = 512;  // references of an expiry wheel
    // Tables begin when memory is this full. Warming up after a start stops a little later.
    static constexpr uint64_t kFullForTablesPercent = 85;
    // Below this limit, the footers of 1,024 tables would take more memory than they save.
    static constexpr uint64_t kMinMemoryForTables = 8 << 20;

    /// The table lists the due times of its own keys.
    bool is_needed(const ExpiryWheel::Ref& ref) const {
        if (!index_.exists(ref.db(), ref.slot())) return false;
        const bool is_sampled = is_volatile(index_.policy.load(std::memory_order_relaxed));
        return index_.space(ref.db())->tables[ref.slot()].match(
            ref.hash, [&](IndexEntry entry, HashIndex::Place) {
                return is_sampled || entry.is_cold() || !is_table_backed(entry.record());
            });
    }

    /// Shard locked.
    std::vector<Record*> table_backed(SpaceId db, SlotId slot) const {
        std::vector<Record*> records;
        if (!index_.exists(db, slot)) return records;
        for (uint64_t position = 0; position < HashIndex::kEndPosition;)
            position = index_.space(db)->tables[slot].walk(position, [&](IndexEntry entry, HashIndex::Place) {
                if (!entry.is_cold() && is_table_backed(entry.record())) records.push_back(entry.record());
            });
        return records;
    }

    StoreIndex& index_;
    RecordStore& records_;
    // By shard, under its lock. A wheel's references are on their way to the shard's new wheel.
    std::array<std::unique_ptr<ExpiryWheel>, kShards> purged_;
};

}  // namespace torc
