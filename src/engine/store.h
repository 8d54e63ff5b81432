// The store: 1024 shards of index and RAM records over one log. The engine's face to node/.
//
// RecordStore has the calls on single records, and the thread rule. Store adds the start, walks and tables, and
// passes the background work on to the classes in store/.
#pragma once

#include <mutex>

#include "base/io/disk.h"
#include "base/time.h"
#include "engine/log/log.h"
#include "engine/store/record_store.h"

namespace torc {

class EvictionChoice;
class Table;
class TableMerger;

class Store final : public RecordStore {
  public:
    struct Options {
        std::string directory;
        unsigned databases = 16;
        bool log_enabled = true;  // appendonly, or save points
        bool all_types = true;    // records of other types than string and cell may come, and pages
        using Merging = TableMerging;
        Merging merging = Merging::off;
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

    DbId physical_db(unsigned logical) const;  // any shard locked

    // ---- walking, by hash prefix. These calls block on the disk only to read a table (see Among). The address of
    // a record in RAM is of no use to the caller. Code outside the engine walks with a KeyCursor (key_cursor.h).
    /// Calls `visit` for each entry of one bucket at the cursor, with its shard locked, and returns the next
    /// cursor; 0 at the end. A key that is present throughout a walk is visited at least once whatever grows,
    /// shrinks or is deleted meanwhile. Cursors are below 2^53 (clients parse them as doubles). Record is
    /// null for a cold key.
    uint64_t scan_bucket(DbId db, uint64_t cursor, const std::function<void(Record*, LogAddress)>& visit);
    /// Whether scan_bucket() would read a table from disk. Shard locked.
    bool scan_would_block(DbId db, uint64_t cursor) const;
    /// Reads what scan_bucket() needs from the cursor on into a small cache, in windows of about 16 KB. Any
    /// thread, no lock.
    void read_ahead_of_scan(DbId db, uint64_t cursor, unsigned windows = 8) const;
    static ShardId scan_shard(uint64_t cursor);
    static uint64_t first_scan_cursor(ShardId shard);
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
    /// What the process holds besides: buffers, connections, what size classes leave empty. Any thread.
    void set_other_bytes(uint64_t bytes);
    uint64_t maxmemory() const;  // 0: none; any thread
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
                    const OnEvicted& on_evicted,
                    EvictionChoice* choice = nullptr);
    /// True while evict_step() doesn't even look, because the index has left hardly any room for records.
    bool eviction_rests(int64_t now_ms) const;
    /// Lets a policy that deletes reach keys that are only on disk: reads some of them into RAM, where evict_step()
    /// takes them first. Blocks on the disk and on shard locks; one thread at a time. `is_worth`: as in warm_step().
    void recall_for_eviction(int64_t now_ms, WorthMemory is_worth = nullptr);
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
    bool warm_step(unsigned budget, WorthMemory is_worth = nullptr);
    /// True if every record was in RAM at the last check_all_in_memory(), and none has left it since. Any thread.
    bool is_all_in_memory() const;
    /// Takes about as long as stats(). After load(); one thread at a time, no lock.
    void check_all_in_memory();
    /// After load(): reads the segments from end to end and passes on, with its shard locked, every record
    /// that stands for a key: once each, in no order. One whose value is damaged says so; what can't be read
    /// at all, or not to its end, is left out. `visit` may change the key it's called for, and no other. The
    /// view is valid during the call. Blocks on the disk.
    void visit_stored(const VisitStored& visit);
    /// Frees some of what flush_db() left behind, or pages of values that are gone. False when there's nothing,
    /// or it has to wait. Blocks on the disk and on shard locks; one thread at a time.
    bool free_pages_step(int64_t now_ms);
    /// The collection's pages aren't freed until release_pages() is called as often, unless their database is
    /// flushed. Call hold_pages() while a key names them, under their lock; release_pages() from any thread.
    void hold_pages(uint64_t collection);
    void release_pages(uint64_t collection);
    /// Keeps held pages that lost their key during this hold of their lock. The batch must give them that key again.
    /// Returns their last owner, or nothing if they still have one. Not for moved pages.
    std::optional<PageOwner> revive_pages(WriteBatch& batch, uint64_t collection);
    /// Memory is about to be given back by that. Any thread, no lock.
    bool frees_pages() const;
    /// Switching the log: on writes a base of everything before it returns, blocking on the disk; not
    /// from a thread that flushes the log in its turn. Off: what is logged stays readable.
    Result<void> set_log_enabled(bool on);
    bool log_enabled() const;
    /// True if the changes up to `lsn` survive a power loss; false while the log is off. Any thread, no lock.
    bool is_durable(Lsn lsn) const;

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
    /// Does a few milliseconds of the merges that merge_step() has planned, and leaves it to report their
    /// errors. Returns false when none has work for another thread. Any number of threads. Blocks on the
    /// disk.
    bool help_merge();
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
    TableStats table_stats() const;  // any thread, no lock

    // ---- compaction: shard locked; `hash`: the index hash of the record's key
    /// The entry of this slot that stands for the record at `from`, in RAM or not, stands for its copy at
    /// `to` from now on, and the live bytes move along. False when there's no such entry: the copy is dead.
    bool relocate(SpaceId db, SlotId slot, uint64_t hash, LogAddress from, LogAddress to, uint32_t padded);
    /// Whether a table may hold the key that this tombstone deletes. No lock held.
    bool hides_table_record(const format::HintEntry& tombstone) const;
    /// Whether a table may hold records that this flush record hides. No lock held.
    bool hides_table_records(DbId db, Lsn flushed_at) const;

    Log& log();  // valid after load()
    SegmentSet& segments();

    /// Each I/O thread calls this once per loop turn, with nothing held: memory that other threads may still
    /// have been prefetching is freed only after all have passed. `thread` < 64; an idle thread says so
    /// first.
    void quiescent(unsigned thread);
    void offline(unsigned thread);

  private:
    struct Parts;

    Store(std::unique_ptr<StoreIndex> index, Disk& disk, const Options& options);

    Disk& disk_;
    const Options options_;
    const std::unique_ptr<Parts> parts_;
    std::unique_ptr<TableMerger> merger_;
    std::atomic<bool> is_loaded_{false};  // and merger_ is there
    std::atomic<double> progress_{0};
    std::mutex switch_mutex_;  // one set_log_enabled() at a time
};

}  // namespace torc
