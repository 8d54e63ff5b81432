// The part of the store that reads and changes single records. Commands use it through Store (store.h), and
// the store's background work uses nothing else to change keys.
//
// Thread rule: any thread, holding the lock of the key's shard (shard_lock()) for everything that takes a
// KeyRef or a ShardId, unless a call says otherwise. Records returned stay valid until that lock is released
// or the key is changed.
//
// A write changes index and RAM at once and adds its change to the caller's WriteBatch; commit() appends the
// batch to the log as one frame while the locks are still held. Without a log the batch stays empty
// and commit() is free.
//
// Expiry: a record whose time has passed is still found; the caller compares expire_at_ms() with its clock,
// hides it, and may erase it. The engine itself removes expired records only in expire_step().
//
// Tables: a key that is only in its shard's table is a cold key like any other. read() takes its address.
#pragma once

#include <array>
#include <atomic>
#include <span>

#include "base/check.h"
#include "engine/format/page_delta.h"
#include "engine/format/space.h"
#include "engine/index/eviction.h"
#include "engine/index/record.h"
#include "engine/index/shard_lock.h"
#include "engine/log/log_batch.h"
#include "engine/log/segment_set.h"
#include "engine/store/change_watcher.h"
#include "engine/store/moved_keys.h"
#include "engine/store/store_types.h"

namespace torc {

class HashIndex;
class KeptBlocks;
class StoreIndex;
struct DirtyPage;
struct SlotIndex;
struct StoreShard;

/// The changes of one command, or of several that follow each other under the same lock: what goes to the
/// log, and which RAM records wait for their address. One per thread, used again and again. A record that
/// changes several times is logged once, as it is when the batch is committed.
class WriteBatch {
  public:
    bool empty() const { return log_.empty() && pending_.empty() && edited_count_ == 0; }
    /// Has the running command changed anything? Others may have before it.
    bool is_touched() const { return touched_; }
    /// About what it will add to the log.
    size_t byte_size() const { return log_.byte_size() + later_bytes_; }

  private:
    friend class RecordStore;
    static constexpr uint32_t kLater = UINT32_MAX;
    struct Pending {
        Record* record;   // null: erased or flushed later in the batch
        uint32_t change;  // in log_; kLater: commit() encodes it
        SpaceId db;
        SlotId slot;
    };
    struct EditedPage {
        Record* record = nullptr;  // null: logged whole, erased or flushed later in the batch
        SlotId slot = 0;
        ChangedRanges edits;
    };

    void note_shard(ShardId shard) {
        if (shards_.empty() || shards_.back() != shard) shards_.push_back(shard);
    }
    void log_at_end(Record* record);
    void encode_rest();

    LogBatch log_;
    std::vector<Pending> pending_;  // a pending record's address() is its place in here
    std::vector<ShardId> shards_;   // of the changes that were logged; neighbours differ
    size_t later_bytes_ = 0;        // of the records that commit() encodes, when they were first changed
    size_t edited_count_ = 0;       // of edited_; the others only keep their memory
    int64_t now_ms_ = 0;
    bool touched_ = false;
    std::vector<EditedPage> edited_;  // dirty pages for which commit() encodes deltas
    DeltaWriter delta_;
};

class RecordStore {
  public:
    /// `moved`: its pages belong to another key now.
    enum class Removal : uint8_t { deleted, expired, evicted, moved };

    // ---- keys
    /// Seed of hash64 for KeyRef::hash (node/ makes KeyRefs: the engine knows no slots). No lock.
    uint64_t hash_seed() const { return hash_seed_; }
    /// Brings what lookup() will touch into the cache, in three steps for a batch of keys; no lock needed.
    void prefetch_table(SpaceId db, const KeyRef& key) const;
    void prefetch_bucket(SpaceId db, const KeyRef& key) const;
    void prefetch_record(SpaceId db, const KeyRef& key) const;

    Lookup lookup(SpaceId db, const KeyRef& key);
    /// The slot's index, for a caller that looks up many names in it and changes nothing. Valid until the
    /// database is flushed. Null if the database has never been written to.
    HashIndex* table(SpaceId db, SlotId slot);
    /// Reads what a lookup of this key found cold; blocks on the disk. Any thread, with or without the lock.
    /// The result has another key if the address was another key's, or if it `is_absent`. A damaged block of
    /// a table gives this key with a damaged value. ErrorKind::corrupt: as SegmentSet::read(), also for a
    /// stale address. Unless `may_wait`, ErrorKind::busy when the bytes aren't in the page cache, or are
    /// many. With `kept`, the keys of one slot share the blocks that they read.
    Result<StoredRecord> read(SpaceId db, const KeyRef& key, LogAddress address, bool may_wait = true,
                              KeptBlocks* kept = nullptr) const;
    /// Reads the record at an address that a walk gave. An address from lookup() needs the call above.
    Result<StoredRecord> read(LogAddress address) const;
    /// Puts a fetched record into RAM, pinned. False when the entry at that address is gone (look again) or
    /// the record is another key's: then lookup() is told to skip that address by `not_these`.
    bool install(SpaceId db, const KeyRef& key, LogAddress address, const StoredRecord& stored);
    /// As lookup, but passes by entries at these addresses, whose records proved to be other keys'.
    Lookup lookup_except(SpaceId db, const KeyRef& key, const std::vector<LogAddress>& not_these);
    void unpin(SpaceId db, const KeyRef& key);
    /// Removes an entry whose record is known to be this key's although its value can't be read (damaged),
    /// for a command that deletes or overwrites the key. False when the entry is gone.
    bool erase_cold(WriteBatch& batch, SpaceId db, const KeyRef& key, LogAddress address,
                    const StoredRecord& stored, Removal why);

    // ---- pages in another slot or database than their key (format/pages.h)
    /// False if no key's pages have been elsewhere since the start. Any lock held.
    bool has_moved_pages() const { return has_moved_pages_.load(std::memory_order_relaxed); }
    /// The place of the collection's pages.
    PagePlace home_of_pages(PagePlace of_key, uint64_t collection) {
        return has_moved_pages() ? find_home(of_key, collection) : of_key;
    }
    /// The place of the key's pages; its own if it has none, or isn't in RAM.
    PagePlace home_of_key(DbId db, const KeyRef& key);
    /// From now on `key` at `to` names the collection, instead of a key at `from`. Both are locked.
    void pass_pages_on(WriteBatch& batch, uint64_t collection, PagePlace from, PagePlace to,
                       std::string_view key);
    const MovedKeys& moved_keys() const { return moved_keys_; }

    // ---- changes. `old`: what lookup() returned for the key just now, resident or null (absent).
    void begin(WriteBatch& batch, int64_t now_ms) {
        TORC_CHECK(batch.empty());  // Invariant 12
        batch.now_ms_ = now_ms;
        batch.touched_ = false;
    }
    /// The next command's changes join those that aren't committed yet. All under one hold of the locks.
    void go_on(WriteBatch& batch) { batch.touched_ = false; }
    /// Inserts or replaces; keeps nothing of the old record but its access clock. Returns the record.
    Record* put(WriteBatch& batch, SpaceId db, const KeyRef& key, Record* old, ValueType type,
                std::string_view value, int64_t expire_at_ms);
    /// The value was changed in place, through record->mutable_value() or splice_value(): logs it.
    /// `size_before`: of the value, when it was last logged.
    void touch_value(WriteBatch& batch, SpaceId db, const KeyRef& key, Record* record, size_t size_before);
    /// As touch_value() for a page, of which only a delta is logged if that is much smaller. `splices`: in
    /// the order in which they were made. They must cover every byte that has changed, or a crash loses the
    /// change.
    void touch_page(WriteBatch& batch, SpaceId db, const KeyRef& key, Record* record, size_t size_before,
                    std::span<const PageSplice> splices);
    /// Brings what touch_page() will need for this page into the cache.
    void prefetch_for_change(SlotId slot, const Record* page) const;
    /// As put() for a page, of which only the difference to `old` is logged if that is much smaller. `bytes`
    /// must not be a view of `old`, and all changes in place must have been passed to touch_page().
    Record* put_page(WriteBatch& batch, SpaceId db, const KeyRef& key, Record* old, std::string_view bytes);
    /// As put() for a cell, of which only `splices` may be logged. They lead from `old` to `value`, which
    /// must not be a view of `old`. Neither of the two may own pages.
    Record* put_spliced_cell(WriteBatch& batch, const KeyRef& key, Record* old, std::string_view value,
                             std::span<const PageSplice> splices);
    /// Changes a part of the value in RAM alone, until touch_value() follows or the change is taken back:
    /// `added` bytes, which the caller then fills, take the place of `removed` ones at `offset`. Returns the
    /// record, which may have moved.
    Record* splice_value(WriteBatch& batch, SpaceId db, const KeyRef& key, Record* record, size_t offset,
                         size_t removed, size_t added);
    /// In RAM alone: from now on the value counts as edited (Record::edited()). Returns the record, which
    /// moves.
    Record* mark_edited(WriteBatch& batch, SpaceId db, const KeyRef& key, Record* record);
    Record* set_expiry(WriteBatch& batch, SpaceId db, const KeyRef& key, Record* record,
                       int64_t expire_at_ms);
    void erase(WriteBatch& batch, SpaceId db, const KeyRef& key, Record* record, Removal why);
    /// All shards locked; with its pages. What would take long to free is left to free_pages_step();
    /// `lazily`: all. Keys in moved_keys() lose their pages if those are here, and leave orphans if they are
    /// here themselves.
    void flush_db(WriteBatch& batch, DbId db, bool lazily);
    /// All shards locked; logical indexes.
    void swap_dbs(WriteBatch& batch, unsigned a, unsigned b);
    /// Appends the batch. Returns the LSN that a reply has to wait for (0: nothing was logged).
    Lsn commit(WriteBatch& batch);

    /// The watcher learns of the changes under each lock that is taken from now on. It must outlive all
    /// changes. Null: there is none. Any thread, no lock.
    void set_change_watcher(ChangeWatcher* watcher) { watcher_.store(watcher, std::memory_order_release); }
    /// The calls above do this themselves. Call it when only the pages of a key's value have changed.
    [[gnu::always_inline]] void tell_watcher(SpaceId db, const KeyRef& key) const {
        ChangeWatcher* const watcher = watcher_.load(std::memory_order_acquire);
        if (__builtin_expect(watcher != nullptr, 0) && watcher->may_want(key.bytes) && !holds_pages(db))
            watcher->on_change(static_cast<DbId>(db), key);
    }

    /// For pages that are written before a key names them, under the shard's lock: a restart frees them
    /// unless the mark, their page PageName::kCondemned, has been erased.
    void mark_unnamed_pages(WriteBatch& batch, SpaceId db, SlotId slot, const PageOwner& owner);
    /// Leaves marked pages to free_pages_step(). Any thread, no lock.
    void free_unnamed_pages(SpaceId db, SlotId slot, const PageOwner& owner);

    // ---- access clocks and memory
    /// Notes a read of the record for LRU/LFU.
    void touch(Record* record, int64_t now_ms);
    /// Notes for the LRM policies that a key's value has changed in place or in its pages. put() does it
    /// itself.
    void note_change(Record* record, int64_t now_ms) {
        if (lrm_.load(std::memory_order_relaxed)) record->set_access(lru_access(now_ms));
    }
    /// Seconds since last use / LFU counter, for OBJECT.
    uint64_t idle_seconds(const Record* record, int64_t now_ms) const;
    unsigned frequency(const Record* record, int64_t now_ms) const;
    /// RESTORE ... IDLETIME / FREQ; each does nothing under a policy that counts the other.
    void set_idle_seconds(Record* record, uint64_t seconds, int64_t now_ms);
    void set_frequency(Record* record, unsigned frequency, int64_t now_ms);
    /// Returns the bytes that count against maxmemory: records, index and expiry wheels (off by up to 1 MB or
    /// 1/16 of maxmemory), and those of set_other_bytes(). Any thread, no lock.
    uint64_t used_bytes() const;
    uint64_t other_bytes() const;
    /// Whether some records of the shard are only on disk. Any thread, no lock.
    bool has_cold(SpaceId db, ShardId shard) const;
    StoreStats stats() const;

    // ---- shards
    /// Whether the record at this address is live.
    bool refers_to(SpaceId db, SlotId slot, uint64_t hash, LogAddress address) const;
    /// LSN of the shard's last change; a reply that saw the shard waits for it to be written (invariant
    /// 13).
    Lsn shard_lsn(ShardId shard) const;
    ShardLock& shard_lock(ShardId shard);
    /// One lock more, for commands that may touch keys which nobody named: who has it may wait for shards
    /// while holding others, since all else try and let go. See node/local/dispatch/optimistic_script.h.
    static constexpr ShardId kUndeclaredKeys = kShards;

    // ---- for the store's background work
    /// Replaces the cold entry at this address of the log by a record. Returns null if the entry is gone.
    Record* load_cold(SpaceId db, const KeyRef& key, LogAddress address, ValueType type,
                      std::string_view value, int64_t expire_at_ms);
    void log_tombstone(WriteBatch& batch, SpaceId db, const KeyRef& key);
    /// Adds the page's image to the batch, which holds nothing but such images.
    void log_whole(WriteBatch& batch, const DirtyPage& page);
    bool counts_frequency() const { return lfu_.load(std::memory_order_relaxed); }
    uint32_t fresh_access(int64_t now_ms) const {
        return counts_frequency() ? lfu_access(kLfuInitial, now_ms) : lru_access(now_ms);
    }

  protected:
    explicit RecordStore(std::unique_ptr<StoreIndex> index);
    ~RecordStore();
    Result<void> load_home_record(const RecoveredKey& key);
    void set_access_clock(MaxmemoryPolicy policy, unsigned lfu_log_factor, unsigned lfu_decay_minutes);

    const std::unique_ptr<StoreIndex> index_;

  private:
    enum class Change : uint8_t { insertion, update, deletion };

    bool is_only_in_table(SpaceId db, const KeyRef& key, LogAddress address, const StoredRecord& stored);
    Record* load_from_table(SpaceId db, const KeyRef& key, LogAddress address, const StoredRecord& stored);
    void forget_log_copy(WriteBatch& batch, StoreShard& shard, Record* record, size_t logged_value_size);
    void note_logged(WriteBatch& batch, SpaceId db, SlotId slot, Record* record);
    void move_record(WriteBatch& batch, const SlotIndex& w, uint64_t hash, Record* record, Record* moved);
    void supersede(SpaceId db, const KeyRef& name, Record* old, Change change);
    bool erase_from_table(WriteBatch& batch, SpaceId db, const KeyRef& key, LogAddress address,
                          const StoredRecord& stored);
    bool flush_tables(DbId db);
    ChangedRanges* edits_of(WriteBatch& batch, SpaceId db, SlotId slot, Record* record, size_t size_before);
    void encode_deltas(WriteBatch& batch);
    Record* home_record(PagePlace of_key, uint64_t collection);
    void note_home_record(PagePlace of_key, uint64_t collection, std::string_view value);
    PagePlace find_home(PagePlace of_key, uint64_t collection);
    /// The pages belong to no key any more.
    void condemn(WriteBatch& batch, SpaceId db, SlotId slot, const PageOwner& owner);

    const uint64_t hash_seed_;
    std::atomic<ChangeWatcher*> watcher_{nullptr};
    std::atomic<bool> lfu_{false}, lrm_{false};  // by the policy
    std::atomic<unsigned> lfu_log_factor_{10}, lfu_decay_minutes_{1};
    std::atomic<bool> has_moved_pages_{false};
    std::array<bool, kShards> has_home_records_{};  // now or earlier; each under its shard's lock
    MovedKeys moved_keys_;
};

}  // namespace torc
