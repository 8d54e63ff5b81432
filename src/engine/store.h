// The store: 1024 shards of index and RAM records over one log. The engine's face to node/.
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
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/io/disk.h"
#include "base/result.h"
#include "base/time.h"
#include "base/types.h"
#include "engine/format/address.h"
#include "engine/format/page_delta.h"
#include "engine/format/pages.h"
#include "engine/format/space.h"
#include "engine/held_pages.h"
#include "engine/index/expiry_wheel.h"
#include "engine/index/record.h"
#include "engine/index/shard_lock.h"
#include "engine/log/log.h"
#include "engine/log/log_batch.h"
#include "engine/moved_keys.h"
#include "engine/table_access.h"

namespace torc {

class EvictionChoice;
class HashIndex;
struct RecordHead;
struct RecoveredKey;
class Table;

enum class MaxmemoryPolicy : uint8_t {
    noeviction,
    allkeys_lru,
    allkeys_lfu,
    allkeys_random,
    volatile_lru,
    volatile_lfu,
    volatile_random,
    volatile_ttl,
    volatile_lrm,
    allkeys_lrm,
};
/// Deletes only keys that have a time to live.
inline bool is_volatile(MaxmemoryPolicy policy) {
    return policy >= MaxmemoryPolicy::volatile_lru && policy <= MaxmemoryPolicy::volatile_lrm;
}

/// The changes of one command, or of several that follow each other under the same lock: what goes to the log, and
/// which RAM records wait for their address. One per thread, used again and again. A record that changes several times
/// is logged once, as it is when the batch is committed.
class WriteBatch {
  public:
    bool empty() const { return log_.empty() && pending_.empty() && edited_count_ == 0; }
    /// Has the running command changed anything? Others may have before it.
    bool is_touched() const { return touched_; }
    /// About what it will add to the log.
    size_t byte_size() const { return log_.byte_size() + later_bytes_; }

  private:
    friend class Store;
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

struct Lookup {
    enum class State : uint8_t { absent, resident, cold };
    State state = State::absent;
    Record* record = nullptr;  // resident
    LogAddress address;        // cold: Store::read() this, then install(); it may prove to be another key, or none
};

/// As expire_step() and expire_cold() tell of it; views are good during the call.
struct ExpiredKey {
    std::string_view name;
    ValueType type;
    std::string_view value;
    int64_t expire_at_ms;
    /// The key stays, but fields of its hash have expired. It is reported again until the caller removes them.
    bool only_fields = false;
};
using OnExpired = std::function<void(DbId, const ExpiredKey&)>;

struct StoreStats {  // sums over all shards; cheap enough for INFO, not for a command
    uint64_t keys = 0;
    uint64_t keys_with_expiry = 0;
    uint64_t resident_keys = 0;
    uint64_t record_bytes = 0;
    uint64_t index_bytes = 0;
    uint64_t expired_keys = 0;
    uint64_t evicted_keys = 0;   // really deleted
    uint64_t unloaded_keys = 0;  // moved to the log only
    uint64_t cold_reads = 0;
    uint64_t damaged_reads = 0;
};

struct CheckpointStats {
    uint64_t dirty_pages = 0;
    uint64_t dirty_bytes = 0;  // that their images will take in the log
    uint64_t checkpoints = 0;  // completed since the start
    uint64_t checkpoint_bytes = 0;
};

class Store {
  public:
    /// `moved`: its pages belong to another key now.
    enum class Removal : uint8_t { deleted, expired, evicted, moved };

    struct Options {
        std::string directory;
        unsigned databases = 16;
        bool log_enabled = true;  // appendonly, or save points
        bool all_types = true;    // records of other types than string and cell may come, and pages
        /// When shards are merged into tables. Existing tables are read and kept up to date under any setting.
        enum class Merging : uint8_t { off, automatic, eager /* for tests: whenever a value is cold */ };
        Merging merging = Merging::off;
        size_t max_open_tables = 1100;  // file descriptors
        Log::Options log;
        uint64_t random_seed = 0;  // for a new directory's hash seed and ids, and for sampling
    };

    /// Opens the directory and takes its lock; nothing is loaded yet. Without log_enabled the directory is
    /// opened and loaded just the same: what was logged before is there.
    static Result<std::unique_ptr<Store>> open(Disk& disk, const Clock& clock, const Options& options);
    ~Store();

    /// Builds the index (blocking; no other call but load_progress() until it returns) and opens the log.
    Result<RecoveryReport> load();
    double load_progress() const;  // 0 .. 1, any thread

    // ---- keys
    /// Seed of hash64 for KeyRef::hash (node/ makes KeyRefs: the engine knows no slots). No lock.
    uint64_t hash_seed() const;
    /// Brings what lookup() will touch into the cache, in three steps for a batch of keys; no lock needed.
    void prefetch_table(SpaceId db, const KeyRef& key) const;
    void prefetch_bucket(SpaceId db, const KeyRef& key) const;
    void prefetch_record(SpaceId db, const KeyRef& key) const;

    Lookup lookup(SpaceId db, const KeyRef& key);
    /// The slot's index, for a caller that looks up many names in it and changes nothing. Valid until the
    /// database is flushed. Null if the database has never been written to.
    HashIndex* table(SpaceId db, SlotId slot);
    /// Reads what a lookup of this key found cold; blocks on the disk. Any thread, with or without the lock. The
    /// result has another key if the address was another key's, or if it `is_absent`. A damaged block of a table
    /// gives this key with a damaged value. ErrorKind::corrupt: as SegmentSet::read(), also for a stale address.
    /// Unless `may_wait`, ErrorKind::busy when the bytes aren't in the page cache, or are many.
    Result<StoredRecord> read(SpaceId db, const KeyRef& key, LogAddress address, bool may_wait = true) const;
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
    void pass_pages_on(WriteBatch& batch, uint64_t collection, PagePlace from, PagePlace to, std::string_view key);
    const MovedKeys& moved_keys() const { return moved_keys_; }

    // ---- changes. `old`: what lookup() returned for the key just now, resident or null (absent).
    void begin(WriteBatch& batch, int64_t now_ms);
    /// The next command's changes join those that aren't committed yet. All under one hold of the locks.
    void go_on(WriteBatch& batch);
    /// Inserts or replaces; keeps nothing of the old record but its access clock. Returns the record.
    Record* put(WriteBatch& batch, SpaceId db, const KeyRef& key, Record* old, ValueType type,
                std::string_view value, int64_t expire_at_ms);
    /// The value was changed in place, through record->mutable_value() or splice_value(): logs it. `size_before`:
    /// of the value, when it was last logged.
    void touch_value(WriteBatch& batch, SpaceId db, const KeyRef& key, Record* record, size_t size_before);
    /// As touch_value() for a page, of which only a delta is logged if that is much smaller. `splices`: in the order
    /// in which they were made. They must cover every byte that has changed, or a crash loses the change.
    void touch_page(WriteBatch& batch, SpaceId db, const KeyRef& key, Record* record, size_t size_before,
                    std::span<const PageSplice> splices);
    /// Brings what touch_page() will need for this page into the cache.
    void prefetch_for_change(SlotId slot, const Record* page) const;
    /// As put() for a page, of which only the difference to `old` is logged if that is much smaller. `bytes` must
    /// not be a view of `old`, and all changes in place must have been passed to touch_page().
    Record* put_page(WriteBatch& batch, SpaceId db, const KeyRef& key, Record* old, std::string_view bytes);
    /// Changes a part of the value in RAM alone, until touch_value() follows or the change is taken back: `added`
    /// bytes, which the caller then fills, take the place of `removed` ones at `offset`. Returns the record, which
    /// may have moved.
    Record* splice_value(WriteBatch& batch, SpaceId db, const KeyRef& key, Record* record, size_t offset,
                         size_t removed, size_t added);
    /// In RAM alone: from now on the value counts as edited (Record::edited()). Returns the record, which moves.
    Record* mark_edited(WriteBatch& batch, SpaceId db, const KeyRef& key, Record* record);
    Record* set_expiry(WriteBatch& batch, SpaceId db, const KeyRef& key, Record* record, int64_t expire_at_ms);
    void erase(WriteBatch& batch, SpaceId db, const KeyRef& key, Record* record, Removal why);
    /// All shards locked; with its pages. What would take long to free is left to free_pages_step(); `lazily`: all.
    /// Keys in moved_keys() lose their pages if those are here, and leave orphans if they are here themselves.
    void flush_db(WriteBatch& batch, DbId db, bool lazily);
    /// All shards locked; logical indexes.
    void swap_dbs(WriteBatch& batch, unsigned a, unsigned b);
    /// Appends the batch. Returns the LSN that a reply has to wait for (0: nothing was logged).
    Lsn commit(WriteBatch& batch);

    DbId physical_db(unsigned logical) const;  // any shard locked
    /// LSN of the shard's last change; a reply that saw the shard waits for it to be written (invariant
    /// 13).
    Lsn shard_lsn(ShardId shard) const;

    // ---- walking, by hash prefix. These calls block on the disk only to read a table (see Among). The address of
    // a record in RAM is of no use to the caller. Code outside the engine walks with a KeyCursor (key_cursor.h).
    /// Calls `visit` for each entry of one bucket at the cursor, with its shard locked, and returns the next
    /// cursor; 0 at the end. A key that is present throughout a walk is visited at least once whatever grows,
    /// shrinks or is deleted meanwhile. Cursors are below 2^53 (clients parse them as doubles). Record is
    /// null for a cold key.
    uint64_t scan_bucket(DbId db, uint64_t cursor, const std::function<void(Record*, LogAddress)>& visit);
    /// Whether scan_bucket() would read a table from disk. Shard locked.
    bool scan_would_block(DbId db, uint64_t cursor) const;
    /// Reads what scan_bucket() needs at the cursor and some way beyond into a small cache. Any thread, no lock.
    void read_ahead_of_scan(DbId db, uint64_t cursor) const;
    static ShardId scan_shard(uint64_t cursor);
    /// All entries of one slot, its shard locked. Record is null for a cold key. Nothing may change meanwhile.
    /// A part of a table that can't be read shows as one address, for which read() gives the reason.
    void walk_slot(DbId db, SlotId slot, const std::function<void(Record*, LogAddress)>& visit,
                   Among among = Among::all);
    /// Entries that may be of a key of which only the hash's lower bits are known (50 are enough), its shard
    /// locked. Record is null for a cold key. Nothing may change meanwhile.
    void match_hash(DbId db, SlotId slot, uint64_t hash,
                    const std::function<void(Record*, LogAddress)>& visit, Among among = Among::all);
    /// Keys in a shard, for planning a scan and RANDOMKEY; no lock needed (relaxed).
    uint64_t shard_size(DbId db, ShardId shard) const;
    uint64_t db_size(SpaceId db) const;     // no lock
    uint64_t db_expires(DbId db) const;  // no lock: keys with a TTL
    /// How long keys with a TTL still live, by a sample. Shards that are busy are passed over; none locked.
    int64_t average_ttl_ms(DbId db, int64_t now_ms);
    /// A random entry of the shard, resident or cold; shard locked; absent when it's empty.
    Lookup random_entry(DbId db, ShardId shard, uint64_t random);

    // ---- memory
    /// No shard lock held. With `keeps_keys` the policy only chooses the access clock, and acts as noeviction.
    void set_memory_policy(uint64_t maxmemory, MaxmemoryPolicy policy, unsigned samples,
                           unsigned lfu_log_factor, unsigned lfu_decay_minutes, bool keeps_keys = false);
    /// Notes a read of the record for LRU/LFU.
    void touch(Record* record, int64_t now_ms);
    /// Notes for the LRM policies that a key's value has changed in place or in its pages. put() does it itself.
    void note_change(Record* record, int64_t now_ms);
    /// Seconds since last use / LFU counter, for OBJECT.
    uint64_t idle_seconds(const Record* record, int64_t now_ms) const;
    unsigned frequency(const Record* record, int64_t now_ms) const;
    /// RESTORE ... IDLETIME / FREQ; each does nothing under a policy that counts the other.
    void set_idle_seconds(Record* record, uint64_t seconds, int64_t now_ms);
    void set_frequency(Record* record, unsigned frequency, int64_t now_ms);
    /// What counts against maxmemory: records, index and expiry wheels, off by up to 1 MB or 1/16 of
    /// maxmemory, and what set_other_bytes() adds. Any thread, no lock.
    uint64_t used_bytes() const;
    /// What the process holds besides: buffers, connections, what size classes leave empty. Any thread.
    void set_other_bytes(uint64_t bytes);
    uint64_t other_bytes() const;
    uint64_t maxmemory() const;  // 0: none; any thread
    /// Whether some records of the shard are only on disk. Any thread, no lock.
    bool has_cold(SpaceId db, ShardId shard) const;
    /// False while the records of a flushed database are still being freed.
    bool has_freed_all() const;
    /// Memory that others hold for the store's keys is part of it too. Any thread, no lock.
    void count_bytes(int64_t change);
    /// The log alone keeps the record from now on. False when it can't yet, or not at all: needed by a
    /// command, not written, no log. Its shard is locked.
    bool unload(SpaceId db, SlotId slot, Record* record);
    /// Frees memory until used_bytes() <= maxmemory or `budget` keys were handled: unloads to the log, or
    /// deletes by the policy. Takes shard locks itself (try only; skips those it can't get): call with none
    /// held. `on_evicted` is called under the shard's lock for each key that is really deleted. Returns false
    /// when nothing more could be freed and used_bytes() is still above: the caller answers -OOM.
    /// `choice`: under a policy that deletes, says what becomes of each record instead; then nothing is
    /// deleted here, and what the choice has taken counts as freed.
    bool evict_step(WriteBatch& batch, int64_t now_ms, unsigned budget,
                    const std::function<void(DbId, std::string_view)>& on_evicted,
                    EvictionChoice* choice = nullptr);
    /// True while evict_step() doesn't even look, because the index has left hardly any room for records.
    bool eviction_rests(int64_t now_ms) const;
    /// Lets a policy that deletes reach keys that are only on disk: reads some of them into RAM, where evict_step()
    /// takes them first. Blocks on the disk and on shard locks; one thread at a time. `is_worth`: as in warm_step().
    void recall_for_eviction(int64_t now_ms, bool (*is_worth)(ValueType, std::string_view) = nullptr);
    /// If index and expiry wheels take much of a memory that is full, frees the room that deleted keys have left in
    /// them. Blocks on shard locks.
    void shrink_index();
    /// Passes some thousand records and parts of the index to `copy_if_sparse`, and replaces those that it copies.
    /// Returns false when it has gone through all; the next call begins again. Blocks on shard locks; one thread at
    /// a time.
    bool defragment_step(void* (*copy_if_sparse)(const void* allocation));

    // ---- background work; each takes the locks it needs itself, never from a command
    /// Removes keys whose time has passed from the shards s with s % of == part, and passes by those that are
    /// locked. Never reads from disk: expired records that aren't in RAM are noted for expire_cold(). Looks at
    /// `budget` references of the wheels at most, and returns at how many: as many when there may be more.
    unsigned expire_step(WriteBatch& batch, int64_t now_ms, unsigned part, unsigned of, unsigned budget,
                         const OnExpired& on_expired);
    /// Whether enough was noted for expire_cold(), or something that has waited for a second. Any thread, no
    /// lock.
    bool cold_expiries_wait(int64_t now_ms) const;
    /// Removes the expired keys that were noted, reading their names in the order of the log. Blocks on the
    /// disk and on shard locks; `on_expired` is called with the key's shard locked. Returns how many it
    /// removed.
    unsigned expire_cold(int64_t now_ms, const OnExpired& on_expired);
    /// After load(): brings about `budget` values into RAM while there's room, reading segments from end to
    /// end. Returns false when there's nothing left to do. Blocks on the disk. `is_worth`: null: every value is.
    using WorthMemory = bool (*)(ValueType type, std::string_view value);
    bool warm_step(unsigned budget, WorthMemory is_worth = nullptr);
    /// After load(): reads the segments from end to end and passes on, with its shard locked, every record
    /// that stands for a key: once each, in no order. One whose value is damaged says so; what can't be read
    /// at all, or not to its end, is left out. `visit` may change the key it's called for, and no other. The
    /// view is valid during the call. Blocks on the disk.
    using VisitStored = std::function<void(const RecordView&, LogAddress)>;
    void visit_stored(const VisitStored& visit);
    /// Frees some of what flush_db() left behind, or pages of values that are gone. False when there's nothing,
    /// or it has to wait. Blocks on the disk and on shard locks; one thread at a time.
    bool free_pages_step(int64_t now_ms);
    /// For pages that are written before a key names them, under the shard's lock: a restart frees them unless
    /// the mark, their page PageName::kCondemned, has been erased.
    void mark_unnamed_pages(WriteBatch& batch, SpaceId db, SlotId slot, const PageOwner& owner);
    /// Leaves marked pages to free_pages_step(). Any thread, no lock.
    void free_unnamed_pages(SpaceId db, SlotId slot, const PageOwner& owner);
    /// The collection's pages aren't freed until release_pages() is called as often, unless their database is
    /// flushed. Call hold_pages() while a key names them, under their lock; release_pages() from any thread.
    void hold_pages(uint64_t collection) { held_pages_.hold(collection); }
    void release_pages(uint64_t collection);
    /// Memory is about to be given back by that. Any thread, no lock.
    bool frees_pages() const;
    /// Switching the log: on writes a base of everything before it returns, blocking on the disk; not
    /// from a thread that flushes the log in its turn. Off: what is logged stays readable.
    Result<void> set_log_enabled(bool on);
    bool log_enabled() const;

    // ---- checkpoints: they log dirty pages whole, so that compaction can drop the deltas. No shard lock held.
    /// Logs some hundred kilobytes of a checkpoint that is due or under way. False when there is none, or the log
    /// takes nothing. `is_urgent`: any dirty page makes one due. Blocks on the disk and on shard locks.
    bool checkpoint_step(bool is_urgent);
    /// A whole checkpoint, likewise. Gives up when the log takes nothing, which loses no data.
    void checkpoint();
    /// Makes the next checkpoint due. Any thread.
    void want_checkpoint();
    /// A clean page is logged whole if it would take the dirty pages beyond this size, or beyond eight segments.
    void limit_dirty_bytes(uint64_t bytes);
    /// While the disk has no room for them, neither checkpoints nor eviction log images of dirty pages.
    void set_room_for_images(bool has_room);
    /// Whether recovery may need deltas from this sealed segment. Once false, it stays false; the images that
    /// replace the deltas are appended then, but may not be synced yet.
    bool is_needed_for_redo(uint64_t segment_id, Lsn highest_lsn);
    CheckpointStats checkpoint_stats() const;  // any thread

    // ---- tables. Each of these takes the locks that it needs, unless it says otherwise.
    /// Before the first merge; the hook must outlive the store. With a hook, expiry in tables is its owner's job.
    void set_table_hook(TableHook* hook);
    /// Does a few milliseconds of counting after a start, or of a merge that is due. Returns false when there is
    /// nothing to do now. `is_disk_short`: merges that free disk space shouldn't be put off. Blocks on the disk.
    Result<bool> merge_step(bool is_disk_short);
    /// Merges every shard that has changed, whatever the setting, and unloads the records if `unloads`. For tests.
    Result<void> merge_all(bool unloads);
    /// Writers should wait, because the index grows faster than merges shrink it. Any thread, no lock.
    bool merges_lag() const;
    /// True while no write has come for some time and all that was worth merging is merged. Any thread, no lock.
    bool tables_are_at_rest() const;
    /// False until the first merge begins. Any thread, no lock.
    bool has_tables() const;
    /// After a start, a key that is both in the log and in a table counts twice until merge_step() or settle_shard()
    /// has noticed. False until then. Any thread, no lock.
    bool has_exact_counts() const;
    /// Corrects the shard's counts at once, and passes on each record of its table that the log replaces or deletes,
    /// with no lock held. Does nothing the second time, or after merge_step(). Fails if a block can't be read.
    Result<void> settle_shard(ShardId shard, const std::function<void(const RecordView&)>& on_replaced = {});
    /// Shard locked. No I/O, but it copies 16 bytes or so for each of the table's keys that has changed.
    TableSlice table_slice(SpaceId db, ShardId shard) const;
    /// Changes when the shard has another table and the merged entries have left the index; 0: none. Any thread, no lock.
    uint64_t table_generation(ShardId shard) const;
    /// Null if the shard has no table, or it can't be opened. Any thread, no lock.
    std::shared_ptr<const Table> table_reader(ShardId shard) const;
    /// As the hook wrote it. Empty if there was no hook, or a database of the table was flushed since. Blocks.
    Result<std::string> table_summary(ShardId shard) const;
    /// True once a part of the shard's table was found unreadable. Any thread, no lock.
    bool is_table_damaged(ShardId shard) const;
    /// Keys in the unreadable parts of the shard's table are absent from now on, instead of damaged. The next merge,
    /// which becomes due, makes that durable. Shard locked.
    void forget_table_damage(ShardId shard);
    void rewrite_table_soon(ShardId shard);  // any thread, no lock
    void set_max_open_tables(size_t count);  // after load()
    TableStats table_stats() const;  // any thread, no lock

    // ---- compaction: shard locked; `hash`: the index hash of the record's key
    /// The entry of this slot that stands for the record at `from`, in RAM or not, stands for its copy at
    /// `to` from now on, and the live bytes move along. False when there's no such entry: the copy is dead.
    bool relocate(SpaceId db, SlotId slot, uint64_t hash, LogAddress from, LogAddress to, uint32_t padded);
    /// Whether the record at this address is live.
    bool refers_to(SpaceId db, SlotId slot, uint64_t hash, LogAddress address) const;
    /// Whether a table may hold the key that this tombstone deletes. No lock held.
    bool hides_table_record(const format::HintEntry& tombstone) const;
    /// Whether a table may hold records that this flush record hides. No lock held.
    bool hides_table_records(DbId db, Lsn flushed_at) const;

    ShardLock& shard_lock(ShardId shard);
    /// One lock more, for commands that may touch keys which nobody named: who has it may wait for shards while holding
    /// others, since all else try and let go.
    static constexpr ShardId kUndeclaredKeys = kShards;
    Log& log();  // valid after load()
    SegmentSet& segments();
    StoreStats stats() const;

    /// Each I/O thread calls this once per loop turn, with nothing held: memory that other threads may still
    /// have been prefetching is freed only after all have passed. `thread` < 64; an idle thread says so
    /// first.
    void quiescent(unsigned thread);
    void offline(unsigned thread);

  private:
    Store();
    bool expire_one_cold(WriteBatch& batch, int64_t now_ms, const ExpiryWheel::Ref& ref, LogAddress address,
                         const RecordHead* head, const OnExpired& on_expired);

    void encode_deltas(WriteBatch& batch);

    /// The pages belong to no key any more.
    void condemn(WriteBatch& batch, SpaceId db, SlotId slot, const PageOwner& owner);

    PagePlace find_home(PagePlace of_key, uint64_t collection);
    Record* home_record(PagePlace of_key, uint64_t collection);
    void note_home_record(PagePlace of_key, uint64_t collection, std::string_view value);
    Result<void> load_home_record(const RecoveredKey& key);

    struct Impl;
    std::unique_ptr<Impl> impl_;
    std::atomic<bool> has_moved_pages_{false};
    std::array<bool, kShards> has_home_records_{};  // now or earlier; each under its shard's lock
    HeldPages held_pages_;
    MovedKeys moved_keys_;
};

}  // namespace torc
