// What the store*.cc files share: databases, shards, counters. Private to the store.
//
//   DbSpace (one per physical database, made when first written to)
//       tables[16384]   one HashIndex per slot, four to a cache line: no pointer between a key and its bucket
//       parts[1024]     counters per shard
//   Shard[1024]         lock, LSN, expiry wheel, dirty pages
//   TableSet            each shard's table on disk. The counts of keys include its keys
//
// Counters are written under the shard's lock and read anywhere (relaxed). used_bytes() is one number that
// shards report to when their unreported share exceeds report_above, so that it's never off by more than 1024
// times that: 1 MB, or 1/16 of maxmemory if that's less.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

#include "base/check.h"
#include "base/memory/allocation.h"
#include "base/random/rng.h"
#include "engine/format/pages.h"
#include "engine/format/segment_scanner.h"
#include "engine/index/dirty_pages.h"
#include "engine/index/eviction.h"
#include "engine/index/eviction_choice.h"
#include "engine/index/expiry_wheel.h"
#include "engine/index/hash_index.h"
#include "engine/index/reclaimer.h"
#include "engine/index/shard_sampler.h"
#include "engine/log/segment_set_writer.h"
#include "engine/store.h"
#include "engine/tier/table_address.h"
#include "engine/tier/table_set.h"

namespace torc {

class TableMerger;

/// A number that one thread at a time changes (under a lock) and any reads.
class Counter {
  public:
    void add(int64_t n) {
        value_.store(value_.load(std::memory_order_relaxed) + n, std::memory_order_relaxed);
    }
    int64_t get() const { return value_.load(std::memory_order_relaxed); }
    uint64_t count() const { return static_cast<uint64_t>(get()); }

  private:
    std::atomic<int64_t> value_{0};
};

struct Store::Impl {
    struct alignas(64) Part {
        Counter keys, expires, resident, record_bytes, index_bytes;
        Counter expires_by_fields;  // those of `expires` whose keys have no TTL (key_ttl.h)
        Counter table_backed;       // those of `resident` that are copies of a table's entries

        /// Never negative, although a hash with a damaged value may have been counted as the other kind.
        uint64_t keys_with_ttl() const {
            const int64_t by_fields = std::max<int64_t>(expires_by_fields.get(), 0);
            return static_cast<uint64_t>(std::max<int64_t>(expires.get() - by_fields, 0));
        }
        void reset() {
            for (Counter* counter :
                 {&keys, &expires, &expires_by_fields, &resident, &table_backed, &record_bytes, &index_bytes})
                counter->add(-counter->get());
        }
    };
    struct DbSpace {
        std::array<HashIndex, kSlots> tables;
        std::array<Part, kShards> parts;

        /// Shard locked.
        uint64_t index_entries(ShardId shard) const {
            uint64_t sum = 0;
            for (unsigned i = 0; i < kSlotsPerShard; ++i) sum += tables[shard * kSlotsPerShard + i].size();
            return sum;
        }
    };
    struct alignas(64) Shard {
        // These two and the lock's state share a cache line, the one that is prefetched for a command.
        std::atomic<Lsn> lsn{0};
        int64_t unreported = 0;  // bytes not yet in used_
        ShardLock lock;
        std::atomic<int64_t> next_due{INT64_MAX};  // of the wheel
        std::unique_ptr<ExpiryWheel> wheel;        // made with the first TTL
        Counter expired, evicted, unloaded, cold_reads, damaged_reads;
        DirtyPages dirty;
        size_t refs_after_shrink = 0;  // of the wheel
    };
    /// One shard's share of one database: what most calls work on.
    struct Where {
        DbSpace& space;
        Part& part;
        Shard& shard;
        HashIndex& table;
    };

    static constexpr int64_t kReportAbove = 1024;

    Impl(Disk& disk_in, const Clock& clock_in, const Options& options_in);
    ~Impl();

    DbSpace* space(SpaceId db) const { return spaces[db].load(std::memory_order_acquire); }
    DbSpace& make_space(SpaceId db);
    Where where(SpaceId db, SlotId slot) {
        DbSpace& s = make_space(db);
        return {s, s.parts[shard_of(slot)], shards[shard_of(slot)], s.tables[slot]};
    }
    bool exists(SpaceId db, SlotId slot) const {
        return space(db) != nullptr && space(db)->tables[slot].size() > 0;
    }

    void report(Shard& shard, int64_t bytes) {
        shard.unreported += bytes;
        const int64_t above = report_above.load(std::memory_order_relaxed);
        if (__builtin_expect(shard.unreported > above || shard.unreported < -above, 0)) {
            used.fetch_add(shard.unreported, std::memory_order_relaxed);
            shard.unreported = 0;
        }
    }
    void account_record(const Where& w, const Record* record, int sign) {
        const auto bytes = sign * static_cast<int64_t>(allocation_size(record->allocated_size()));
        w.part.record_bytes.add(bytes);
        w.part.resident.add(sign);
        report(w.shard, bytes);
    }
    /// Runs a change of the index and accounts the memory it took.
    template <class Change>
    void change_index(const Where& w, Change&& change) {
        HashIndex::Context context{reclaimer, hash_seed};
        change(context);
        if (context.bytes_delta != 0) {
            w.part.index_bytes.add(context.bytes_delta);
            report(w.shard, context.bytes_delta);
        }
    }
    static HashIndex::Place place_of(HashIndex& table, uint64_t hash, const Record* record);
    /// The key has this record from now on; the old one is destroyed.
    void replace_record(const Where& w, uint64_t hash, Record* old, Record* record);
    static HashIndex::Place place_of(HashIndex& table, uint64_t hash, LogAddress address);

    /// Bytes that the record takes in the log.
    static uint32_t padded_size(const Record* record, size_t value_size) {
        return static_cast<uint32_t>(format::aligned(
            sizeof(format::RecordHeader) + (record->has_expiry() ? 8 : 0) + record->key_size() + value_size));
    }
    static uint32_t padded_size(const Record* record) { return padded_size(record, record->value_size()); }

    // store_write.cc
    void move_record(WriteBatch& batch, const Where& w, uint64_t hash, Record* record, Record* moved);
    void forget_log_copy(WriteBatch& batch, Shard& shard, Record* record, size_t logged_value_size);
    void note_logged(WriteBatch& batch, SpaceId db, SlotId slot, Record* record);
    void log_at_end(WriteBatch& batch, Record* record);
    void encode_rest(WriteBatch& batch);
    void log_tombstone(WriteBatch& batch, SpaceId db, const KeyRef& key);
    void remove_entry(const Where& w, uint64_t hash, HashIndex::Place place);
    static void note_shard(WriteBatch& batch, ShardId shard) {
        if (batch.shards_.empty() || batch.shards_.back() != shard) batch.shards_.push_back(shard);
    }
    bool logging() const { return log_on.load(std::memory_order_relaxed); }
    uint32_t fresh_access(int64_t now_ms) const {
        return lfu.load(std::memory_order_relaxed) ? lfu_access(kLfuInitial, now_ms) : lru_access(now_ms);
    }

    // store_deltas.cc
    DirtyPage& make_dirty(SpaceId db, SlotId slot, Record* record, uint32_t image_bytes);
    /// The page's image and deltas count no more. `batch`: the open one, or null outside of any.
    void drop_dirty(WriteBatch* batch, Shard& shard, size_t position);
    /// As drop_dirty(), and leaves the record without an address.
    void forget_dirty(WriteBatch* batch, Shard& shard, Record* record);
    ChangedRanges* edits_of(WriteBatch& batch, SpaceId db, SlotId slot, Record* record, size_t size_before);

    // store_checkpoint.cc
    struct Checkpoints {
        struct Sweep {
            Lsn lsn = 0;  // the log's last when it began
            unsigned shard = 0;
            size_t left = SIZE_MAX;  // it has still to log that shard's dirty pages below this position
        };
        std::atomic<bool> has_new_deltas{false};  // a page has turned dirty since the last sweep began
        std::atomic<bool> is_wanted{false};
        std::atomic<bool> has_room{true};  // on the disk
        std::atomic<uint64_t> count{0}, bytes{0};

        std::mutex mutex;  // of the rest; taken before a shard's lock
        Lsn redo_lsn = 0;  // each delta up to here is followed by an image or a deletion of its page
        std::optional<Sweep> sweep;
        uint64_t counted_from = 0;  // in Log::appended_bytes(): the growth since then makes a checkpoint due
        Lsn seen_lsn = 0;           // the log's last, and since when it is
        int64_t seen_at_ns = 0;
        WriteBatch batch;
    };
    /// Adds the page's image to the batch, which holds nothing but such images.
    static void log_whole(Store& store, WriteBatch& batch, const DirtyPage& page);
    bool advance_redo_if_clean();
    bool is_checkpoint_due();
    void begin_sweep();
    bool sweep_some(Store& store);

    // store_redo.cc
    Result<void> redo(RecoveryReport& report);
    void install_dirty(const RedoPage& wanted, Record* record, uint32_t link);

    // store_expiry.cc
    void note_expiry(Shard& shard, DbId db, SlotId slot, uint64_t hash, int64_t at_ms);
    void note_field_expiry(SpaceId db, SlotId slot, uint64_t hash, const Record& record);
    void count_expiring_by_fields(std::vector<LogAddress> hashes);
    void sweep_wheel(Shard& shard);
    enum class Due : uint8_t { stale, ahead, due, cold };
    struct DueKey {
        Due what = Due::stale;
        int64_t at_ms = 0;         // ahead: when
        Record* record = nullptr;  // due
        LogAddress address;        // cold
    };
    DueKey judge(const ExpiryWheel::Ref& ref, int64_t now_ms);
    struct DueCold {
        ExpiryWheel::Ref ref;
        LogAddress address;
    };
    void note_due_cold(std::vector<DueCold>& due);

    // store_pages.cc
    struct Condemned {
        SpaceId db;  // of the pages
        SlotId slot;
        /// Of the record that condemned them, when nothing else is known. Its address would go stale.
        std::optional<uint64_t> mark_hash;
        PageOwner owner;
        PageNumber next;  // to be freed
        bool has_unread = false;  // the disk failed to give one of those before
    };
    struct ColdPage {
        PageNumber number;
        LogAddress address;
    };
    void note_condemned(const Condemned& condemned);
    void postpone(Condemned condemned, int64_t now_ms);
    bool take_condemned(Condemned& next, int64_t now_ms);
    Result<std::optional<PageOwner>> read_mark(const Condemned& condemned);
    void free_page(Store& store, WriteBatch& batch, const Condemned& from, PageNumber number,
                   std::vector<ColdPage>& cold);
    bool free_cold_pages(Store& store, WriteBatch& batch, Condemned& from,
                         const std::vector<ColdPage>& cold, int64_t now_ms);

    // store_flush.cc
    void flush_space(WriteBatch& batch, SpaceId db, bool lazily);
    struct Flushed {
        DbSpace* space;
        unsigned slot;      // the next to free,
        uint64_t position;  // from here on
        bool live_settled;  // the segments' live bytes don't count its records any more
    };
    bool free_space(Flushed& item, uint64_t buckets);
    /// Some of it; false when there's nothing.
    bool free_flushed();

    // store_memory.cc
    /// One evict_step(): by what it goes, and what stood in its way.
    struct Pressure {
        MaxmemoryPolicy policy = MaxmemoryPolicy::noeviction;
        EvictionChoice* choice = nullptr;  // null: the policy alone decides
        int64_t now_ms = 0;
        bool unwritten = false;  // something can't be unloaded before the log is written
        bool busy = false;       // something was locked by others, or is on its way
        unsigned handled = 0;    // records that went, or were logged so that they can
        bool is_even = false;    // shards and slots are sampled regardless of their sizes

        bool only_volatile() const;  // ... is sampled
    };
    uint64_t eviction_score(const Record* record, int64_t expire_at_ms, int64_t now_ms) const;
    enum class Sampled : uint8_t { keys, pages, cold_keys };
    std::array<ShardSampler, 3> samplers;  // by Sampled; behind evict_mutex
    uint64_t weight_of(Sampled kind, ShardSampler::Part at, const Pressure& pressure) const;
    std::optional<ShardSampler::Part> draw_part(Sampled kind, const Pressure& pressure);
    /// A shard and a database that hold records which the policy evicts, if there are any.
    std::optional<ShardSampler::Part> pick_part(const Pressure& pressure);
    EvictionChoice::Verdict judge(const Pressure& pressure, SlotId slot, const Record& record) const;
    void sample(SpaceId db, ShardId shard, Pressure& pressure);
    bool sample_some_part(Pressure& pressure);
    Record* find_candidate(const Where& w, uint64_t hash, HashIndex::Place& place) const;
    void unload(const Where& w, Record* record, HashIndex::Place place);
    bool may_unload(const Record* record) const;
    bool clean_for_unloading(Store& store, const Where& w, Record* record, Pressure& pressure);

    bool begin_rest(const StoreStats& stats, int64_t now_ms);
    bool evict_candidate(Store& store, WriteBatch& batch, const EvictionPool::Candidate& candidate, bool is_recalled,
                         Pressure& pressure, const std::function<void(DbId, std::string_view)>& on_evicted);
    /// A pause in sampling, which would find a record in only one of many buckets.
    struct Rest {
        std::atomic<int64_t> since_ms{0};
        std::atomic<uint64_t> until_used_bytes{0};
        std::atomic<bool> has_room{false};  // the answer of evict_step() meanwhile
    } rest;

    // store_recall.cc
    struct Recall {
        // Behind evict_mutex.
        std::vector<std::pair<DbId, ShardId>> parts;  // drawn for their keys on disk
        std::vector<EvictionPool::Candidate> keys;    // in RAM now; `score` is their access clock
        size_t evicted = 0;                           // of those, since the last recall
    } recall;
    void note_for_recall(const Pressure& pressure);

    // store_tidy.cc
    struct DefragCursor {
        unsigned space = 0, slot = 0;
        uint64_t position = 0;
    } defrag;
    unsigned defragment_buckets(HashIndex::CopyIfSparse copy_if_sparse);
    void shrink_wheel(Shard& shard, uint64_t expiring_keys);

    // store_tables.cc
    enum class Change : uint8_t { insertion, update, deletion };
    bool has_tables() const { return __builtin_expect(tables.is_active(), 0); }
    static bool is_table_backed(const Record* record) {
        return record->address() == table_address::kTableBacked && !record->pending() && !record->dirty();
    }
    Result<void> open_tables(RecoveryReport& report);
    void note_recovered(const RecoveredKey& key);
    void count_tables(RecoveryReport& report);
    Lookup look_in_table(SpaceId db, const KeyRef& key, std::span<const LogAddress> not_these) const;
    Record* resident(SpaceId db, const KeyRef& key) const;
    bool is_only_in_table(SpaceId db, const KeyRef& key, LogAddress address, const StoredRecord& stored);
    bool install_from_table(SpaceId db, const KeyRef& key, LogAddress address, const StoredRecord& stored);
    void unload_table_backed(const Where& w, Record* record, HashIndex::Place place);
    void supersede(SpaceId db, const KeyRef& name, Record* old, Change change);
    bool erase_from_table(Store& store, WriteBatch& batch, SpaceId db, const KeyRef& key, LogAddress address,
                          const StoredRecord& stored);
    void uncount(const TableEntry& entry);
    bool flush_tables(DbId db);

    // store_table_walk.cc
    using VisitEntry = std::function<void(Record*, LogAddress)>;
    bool has_table_run(SpaceId db, SlotId slot) const;
    /// Visits an entry of the index, unless the walk leaves its key to the table.
    void visit_entry(SlotId slot, IndexEntry entry, Among among, const VisitEntry& visit) const;
    bool is_walked_in_table(const TableEntry& entry) const;
    void walk_table(const TableRange& range, const VisitEntry& visit) const;
    uint64_t scan_both(DbId db, SlotId slot, uint64_t position, const VisitEntry& visit) const;
    void match_in_table(DbId db, SlotId slot, uint64_t hash, const VisitEntry& visit) const;
    Lookup random_in_table(DbId db, ShardId shard, Rng& random, bool tries_all) const;

    // store_table_expiry.cc
    bool table_expiries_wait(int64_t now_ms) const;
    unsigned expire_in_tables(Store& store, int64_t now_ms, const OnExpired& on_expired);
    unsigned expire_in_table(Store& store, WriteBatch& batch, const ShardTable& table, const TableDue& due,
                             int64_t now_ms, const OnExpired& on_expired);

    // store_merge.cc
    struct Merges;
    struct MergesDeleter {
        void operator()(Merges* merges) const;
    };
    void start_merges(Store& store);
    TableMerger& merger() const;
    /// As MergedIndex::drop_bucket().
    uint64_t drop_merged(SpaceId db, SlotId slot, uint64_t position);

    // store_warm.cc
    struct Warmer;
    struct WarmerDeleter {
        void operator()(Warmer* warmer) const;
    };

    // store_base.cc
    struct Base;

    Disk& disk;
    const Clock& clock;
    const Options options;
    std::unique_ptr<SegmentSet> segments;
    std::unique_ptr<Log> log;
    uint64_t hash_seed = 0;
    std::atomic<bool> log_on{false};
    bool admits_deltas = false;                 // the manifest does
    std::atomic<bool> logs_deltas{false};       // and the log is on, with an image of every page that has an address
    std::atomic<uint64_t> dirty_limit{0};       // bytes
    std::mutex switch_mutex;                    // one set_log_enabled() at a time
    std::atomic<bool> unlogged_changes{false};  // the log holds records that are gone or replaced since
    std::atomic<double> progress{0};
    bool has_unknown_hashes = false;  // set by load(): see RecoveredKey::Fields

    std::array<std::atomic<DbSpace*>, 2 * kPagesOf> spaces{};  // by SpaceId
    std::array<Shard, kShards> shards;
    ShardLock undeclared_keys;
    /// Of logical; written with all shards locked, and read without a lock by those who only prefetch.
    std::array<std::atomic<DbId>, 256> physical{};
    std::array<DbId, 256> logged_physical{};  // the same as the log has it

    std::atomic<int64_t> used{0};   // `other` included
    std::atomic<int64_t> other{0};  // what isn't the store's
    std::atomic<int64_t> report_above{kReportAbove};
    std::atomic<uint64_t> maxmemory{0};
    std::atomic<MaxmemoryPolicy> policy{MaxmemoryPolicy::noeviction};
    std::atomic<bool> lfu{false}, lrm{false};  // by the policy
    std::atomic<unsigned> samples{5}, lfu_log_factor{10}, lfu_decay_minutes{1};

    alignas(64) std::atomic<uint64_t> dirty_count{0}, dirty_bytes{0};
    Checkpoints checkpoints;
    std::vector<uint64_t> segments_of_lost_pages;  // sorted ids; fixed after load()

    std::mutex evict_mutex;  // of pool, rng and evict_batch
    WriteBatch evict_batch;
    EvictionPool pool;
    Rng rng;
    std::mutex flushed_mutex;
    std::vector<Flushed> flushed;
    std::atomic<size_t> flushed_count{0};
    std::vector<std::unique_ptr<DbSpace>> spare_spaces;
    std::unique_ptr<Warmer, WarmerDeleter> warmer;
    std::mutex due_cold_mutex;
    std::vector<DueCold> due_cold;  // for the next expire_cold()
    std::atomic<size_t> due_cold_count{0};
    std::atomic<int64_t> due_cold_since_ms{0};
    std::mutex condemned_mutex;
    std::vector<Condemned> condemned_pages;
    std::atomic<bool> frees_pages{false};  // there are some
    WriteBatch page_batch;                 // of free_pages_step(), as are the next two
    std::vector<Condemned> postponed_pages;
    int64_t postponed_at_ms = 0;
    std::array<std::atomic<uint32_t>, 64> expire_from{};  // where each part's next step begins

    Reclaimer reclaimer;

    alignas(64) TableSet tables{used};
    std::unique_ptr<Merges, MergesDeleter> merges;
    std::atomic<bool> is_loaded{false};  // and `merges` is there
    std::atomic<Options::Merging> merging{options.merging};
    TableHook* table_hook = nullptr;
    std::atomic<unsigned> table_expiry_shard{0};
    std::atomic<int64_t> table_expiry_paused_until_ms{INT64_MIN};
};

}  // namespace torc
