// The state that the parts of the store share: databases, shards, counters and the files behind them.
//
//   DbSpace (one per physical database, made when first written to)
//       tables[16384]   one HashIndex per slot, four to a cache line: no pointer between a key and its bucket
//       parts[1024]     counters per shard
//   StoreShard[1024]    lock, LSN, expiry wheel, dirty pages
//   TableSet            each shard's table on disk. The counts of keys include its keys
//
// Counters are written under the shard's lock and read anywhere (relaxed). used_bytes() is one number that
// shards report to when their unreported share exceeds report_above, so that it's never off by more than 1024
// times that: 1 MB, or 1/16 of maxmemory if that's less.
//
// Thread rule: a call that takes a slot or a shard needs that shard's lock.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <mutex>
#include <span>

#include "base/check.h"
#include "base/memory/allocation.h"
#include "engine/index/dirty_pages.h"
#include "engine/index/expiry_wheel.h"
#include "engine/index/hash_index.h"
#include "engine/index/reclaimer.h"
#include "engine/index/shard_lock.h"
#include "engine/log/log.h"
#include "engine/store/condemned_pages.h"
#include "engine/store/store_types.h"
#include "engine/tier/table_address.h"
#include "engine/tier/table_set.h"

namespace torc {

/// A number that one thread at a time changes (under a lock) and any reads.
class ShardCounter {
  public:
    void add(int64_t n) {
        value_.store(value_.load(std::memory_order_relaxed) + n, std::memory_order_relaxed);
    }
    int64_t get() const { return value_.load(std::memory_order_relaxed); }
    uint64_t count() const { return static_cast<uint64_t>(get()); }

  private:
    std::atomic<int64_t> value_{0};
};

struct alignas(64) ShardCounts {
    ShardCounter keys, expires, resident, record_bytes, index_bytes;
    ShardCounter expires_by_fields;  // those of `expires` whose keys have no TTL (key_ttl.h)
    ShardCounter table_backed;       // those of `resident` that are copies of a table's entries

    /// Never negative, although a hash with a damaged value may have been counted as the other kind.
    uint64_t keys_with_ttl() const {
        const int64_t by_fields = std::max<int64_t>(expires_by_fields.get(), 0);
        return static_cast<uint64_t>(std::max<int64_t>(expires.get() - by_fields, 0));
    }
    void reset() {
        for (ShardCounter* counter :
             {&keys, &expires, &expires_by_fields, &resident, &table_backed, &record_bytes, &index_bytes})
            counter->add(-counter->get());
    }
};

struct DbSpace {
    std::array<HashIndex, kSlots> tables;
    std::array<ShardCounts, kShards> parts;

    /// Shard locked.
    uint64_t index_entries(ShardId shard) const {
        uint64_t sum = 0;
        for (unsigned i = 0; i < kSlotsPerShard; ++i) sum += tables[shard * kSlotsPerShard + i].size();
        return sum;
    }
};

struct alignas(64) StoreShard {
    // These two and the lock's state share a cache line, the one that is prefetched for a command.
    std::atomic<Lsn> lsn{0};
    int64_t unreported = 0;  // bytes not yet in StoreIndex::used
    ShardLock lock;
    std::atomic<int64_t> next_due{INT64_MAX};  // of the wheel
    std::unique_ptr<ExpiryWheel> wheel;        // made with the first TTL
    ShardCounter expired, evicted, unloaded, cold_reads, damaged_reads;
    DirtyPages dirty;
    size_t refs_after_shrink = 0;  // of the wheel
};

/// One shard's share of one database: what most calls work on.
struct SlotIndex {
    DbSpace& space;
    ShardCounts& part;
    StoreShard& shard;
    HashIndex& table;
};

/// The key behind a reference of an expiry wheel.
struct DueKey {
    enum class State : uint8_t { stale, ahead, due, cold };
    State what = State::stale;
    int64_t at_ms = 0;         // ahead: when
    Record* record = nullptr;  // due
    LogAddress address;        // cold
};

/// Bytes that the record takes in the log.
inline uint32_t logged_size(const Record* record, size_t value_size) {
    return static_cast<uint32_t>(format::aligned(
        sizeof(format::RecordHeader) + (record->has_expiry() ? 8 : 0) + record->key_size() + value_size));
}
inline uint32_t logged_size(const Record* record) {
    return logged_size(record, record->value_size());
}

inline bool is_table_backed(const Record* record) {
    return record->address() == table_address::kTableBacked && !record->pending() && !record->dirty();
}

inline HashIndex::Place place_in(HashIndex& table, uint64_t hash, const Record* record) {
    HashIndex::Place found = nullptr;
    table.match(hash, [&](IndexEntry entry, HashIndex::Place place) {
        if (entry.is_cold() || entry.record() != record) return false;
        found = place;
        return true;
    });
    return found;
}

inline HashIndex::Place place_in(HashIndex& table, uint64_t hash, LogAddress address) {
    HashIndex::Place found = nullptr;
    table.match(hash, [&](IndexEntry entry, HashIndex::Place place) {
        if (!entry.is_cold() || entry.address() != address) return false;
        found = place;
        return true;
    });
    return found;
}

class StoreIndex {
  public:
    static constexpr int64_t kReportAbove = 1024;

    StoreIndex(const Clock& time, std::unique_ptr<SegmentSet> files, unsigned database_count);
    ~StoreIndex();

    DbSpace* space(SpaceId db) const { return spaces[db].load(std::memory_order_acquire); }
    DbSpace& make_space(SpaceId db) {
        DbSpace* const found = space(db);
        return __builtin_expect(found != nullptr, 1) ? *found : add_space(db);
    }
    SlotIndex where(SpaceId db, SlotId slot) {
        DbSpace& s = make_space(db);
        return {s, s.parts[shard_of(slot)], shards[shard_of(slot)], s.tables[slot]};
    }
    bool exists(SpaceId db, SlotId slot) const {
        return space(db) != nullptr && space(db)->tables[slot].size() > 0;
    }

    void report(StoreShard& shard, int64_t bytes) {
        shard.unreported += bytes;
        const int64_t above = report_above.load(std::memory_order_relaxed);
        if (__builtin_expect(shard.unreported > above || shard.unreported < -above, 0)) {
            used.fetch_add(shard.unreported, std::memory_order_relaxed);
            shard.unreported = 0;
        }
    }
    void account_record(const SlotIndex& w, const Record* record, int sign) {
        const auto bytes = sign * static_cast<int64_t>(allocation_size(record->allocated_size()));
        w.part.record_bytes.add(bytes);
        w.part.resident.add(sign);
        report(w.shard, bytes);
    }
    /// Runs a change of the index and accounts the memory it took.
    template <class Change>
    void change_index(const SlotIndex& w, Change&& change) {
        HashIndex::Context context{reclaimer, hash_seed};
        change(context);
        if (context.bytes_delta != 0) {
            w.part.index_bytes.add(context.bytes_delta);
            report(w.shard, context.bytes_delta);
        }
    }
    [[gnu::always_inline]] void insert_resident(const SlotIndex& w, uint64_t hash, Record* record) {
        change_index(w, [&](HashIndex::Context& context) {
            w.table.insert(hash, IndexEntry::resident(record), context);
        });
        account_record(w, record, +1);
    }
    /// The key has this record from now on; the old one is destroyed.
    void replace_record(const SlotIndex& w, uint64_t hash, Record* old, Record* record) {
        const HashIndex::Place place = place_in(w.table, hash, old);
        TORC_CHECK(place != nullptr);
        HashIndex::replace(place, IndexEntry::resident(record));
        account_record(w, record, +1);
        account_record(w, old, -1);
        Record::destroy(old);
    }
    void remove_entry(const SlotIndex& w, uint64_t hash, HashIndex::Place place) {
        TORC_CHECK(place != nullptr);
        change_index(w, [&](HashIndex::Context& context) { w.table.erase(hash, place, context); });
        w.part.keys.add(-1);
    }
    Record* resident(SpaceId db, const KeyRef& key) const;
    bool may_unload(const Record* record) const;
    void unload(const SlotIndex& w, Record* record, HashIndex::Place place);

    /// A thread that sees true may use `log`, which the loading thread has set.
    bool logging() const { return log_on.load(std::memory_order_acquire); }
    bool log_is_full() const { return logging() && !log->has_room(); }
    /// Blocks on the disk, so no lock may be held. Returns false if the log's buffer stays full.
    bool wait_for_log_room();

    DirtyPage& make_dirty(SpaceId db, SlotId slot, Record* record, uint32_t image_bytes);
    /// The page's image and deltas count no more.
    void drop_dirty(StoreShard& shard, size_t position);
    /// As drop_dirty(), and leaves the record without an address.
    void forget_dirty(StoreShard& shard, Record* record);

    void note_expiry(StoreShard& shard, DbId db, SlotId slot, uint64_t hash, int64_t at_ms);
    DueKey find_due(const ExpiryWheel::Ref& ref, int64_t now_ms);
    /// Call it after changing the shard's wheel, which had `before` references.
    void account_wheel(StoreShard& shard, size_t before);

    bool has_tables() const { return __builtin_expect(tables.is_active(), 0); }
    Lookup look_in_table(SpaceId db, const KeyRef& key, std::span<const LogAddress> not_these) const;
    bool has_table_run(SpaceId db, SlotId slot) const;
    void uncount(const TableEntry& entry);
    /// As MergedIndex::drop_bucket().
    uint64_t drop_merged(SpaceId db, SlotId slot, uint64_t position);

    /// Takes the space out whole, with all shards locked. free_flushed() then frees some of its records per
    /// call, and returns false when there are none.
    void flush_space(SpaceId db, bool lazily);
    bool free_flushed();
    bool has_freed_all() const { return flushed_count_.load(std::memory_order_relaxed) == 0; }

    const Clock& clock;
    const std::unique_ptr<SegmentSet> segments;
    const uint64_t hash_seed;
    const unsigned databases;
    std::unique_ptr<Log> log;
    std::atomic<bool> log_on{false};
    bool admits_deltas = false;  // the manifest does
    bool admits_key_deltas = false;
    std::atomic<bool> logs_deltas{false};       // and the log is on, with an image of each logged page
    std::atomic<uint64_t> dirty_limit{0};       // bytes
    std::atomic<bool> unlogged_changes{false};  // the log holds records that are gone or replaced since
    bool has_unknown_hashes = false;            // set by load(): see RecoveredKey::Fields

    std::array<std::atomic<DbSpace*>, 2 * kPagesOf> spaces{};  // by SpaceId
    std::array<StoreShard, kShards> shards;
    ShardLock undeclared_keys;
    /// Of logical; written with all shards locked, and read without a lock by those who only prefetch.
    std::array<std::atomic<DbId>, 256> physical{};
    std::array<DbId, 256> logged_physical{};  // the same as the log has it

    std::atomic<int64_t> used{0};   // `other` included
    std::atomic<int64_t> other{0};  // what isn't the store's
    std::atomic<int64_t> report_above{kReportAbove};
    std::atomic<uint64_t> maxmemory{0};
    std::atomic<MaxmemoryPolicy> policy{MaxmemoryPolicy::noeviction};

    alignas(64) std::atomic<uint64_t> unloads{0};        // of all shards
    std::atomic<uint64_t> all_in_memory_at{UINT64_MAX};  // `unloads` when no record was on disk only

    alignas(64) std::atomic<uint64_t> dirty_count{0}, dirty_bytes{0};
    std::atomic<bool> has_new_deltas{false};  // a page has turned dirty since the last checkpoint began
    CondemnedPages condemned;
    Reclaimer reclaimer;
    alignas(64) TableSet tables{used};
    TableHook* table_hook = nullptr;

  private:
    struct Flushed {
        DbSpace* space;
        unsigned slot;      // the next to free,
        uint64_t position;  // from here on
        bool live_settled;  // the segments' live bytes don't count its records any more
    };

    DbSpace& add_space(SpaceId db);
    bool free_space(Flushed& item, uint64_t buckets);
    void sweep_wheel(StoreShard& shard);

    std::mutex flushed_mutex_;
    std::vector<Flushed> flushed_;
    std::atomic<size_t> flushed_count_{0};
    /// DbSpaces are used again, never freed while the store lives: counters of one may be read at any time
    /// without a lock.
    std::vector<std::unique_ptr<DbSpace>> spare_spaces_;
};

}  // namespace torc
