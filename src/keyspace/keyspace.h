// Keyspace over the store: what one worker's running command sees of the data. Made once per worker and
// database, aimed at each command by begin() and ended by finish().
//
// The dispatcher has taken the locks and made the named keys resident; a walker (SCAN, RANDOMKEY) takes its
// one lock here as it goes, through the HeldLocks it was begun with.
#pragma once

#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/wire/cell_name.h"
#include "cluster/wire/colocation.h"
#include "cluster/wire/database_numbers.h"
#include "cluster/wire/shard_set.h"
#include "commands/keyspace.h"
#include "commands/large_values.h"
#include "engine/store.h"
#include "keyspace/key_news.h"
#include "keyspace/key_refused.h"
#include "keyspace/key_walk.h"
#include "keyspace/lock_plan.h"
#include "keyspace/page_overlay.h"
#include "keyspace/sibling_rules.h"
#include "keyspace/watch.h"
#include "types/common/blind_write.h"

namespace torc {

class CellStore;
struct SearchRun;
struct Topology;

/// Counters of one worker; summed over the workers for INFO. Written by the worker only.
struct KeyspaceCounters {
    std::atomic<uint64_t> hits{0}, misses{0}, changes{0}, expired{0}, expired_fields{0}, evicted{0};

    static void add(std::atomic<uint64_t>& counter, uint64_t n = 1) {
        counter.store(counter.load(std::memory_order_relaxed) + n, std::memory_order_relaxed);
    }
};

/// Work that a command leaves to a thread that may block. The command then runs again.
using DiskTask = std::function<Result<void>()>;

/// What all databases' faces of one worker share while a command runs.
struct RunningCommand {
    RunningCommand(Store& the_store, WatchTable& the_watches, WriteBatch& the_batch, HeldLocks& the_locks,
                   KeyspaceCounters& the_counters)
        : store(the_store),
          watches(the_watches),
          batch(the_batch),
          locks(the_locks),
          counters(the_counters) {}

    Store& store;
    WatchTable& watches;
    WriteBatch& batch;
    HeldLocks& locks;
    KeyspaceCounters& counters;
    KeyspaceCounters* lookups = &counters;  // gets the hits and misses; a traced command has its own
    int64_t now_ms = 0;
    /// While writes are paused, and on a node that follows another one: what has expired is hidden and stays, until the
    /// other says it's gone...
    bool keeps_expired = false;
    /// ... and for what that one sends it hasn't expired at all.
    bool sees_expired = false;
    int64_t expiry_now_ms() const { return sees_expired ? 0 : now_ms; }
    bool touch = true;          // note uses for LRU/LFU (CLIENT NO-TOUCH)
    std::vector<KeyRef> known;  // the named keys, hashed already
    size_t next_known = 0;
    /// The last look-up before the command runs, which needn't repeat it: begin() takes it over. Without
    /// bytes there's none.
    struct Found {
        KeyRef key;
        Record* record = nullptr;
        DbId db = 0;
    } found;
    Lookup look_up(DbId db, const KeyRef& key) {
        const Lookup result = store.lookup(db, key);
        found = {key, result.record, db};
        return result;
    }
    void forget_keys() {
        known.clear();
        next_known = 0;
        found.key.bytes = {};
    }
    /// One attempt of a command that looks at keys which it doesn't name. It is empty at all other times.
    struct Walk {
        uint64_t random = 0;                    // for RANDOMKEY
        const ColdNames* cold_names = nullptr;  // read for this command
        /// Of KEYS: its names on disk must be read before the command can run, or have been read for it.
        std::shared_ptr<KeyListing> listing;
        std::string_view listed_pattern;          // while KEYS runs
        std::shared_ptr<StepsAhead> steps;        // read for this command; may be null
        DiskTask task;                            // must be done before the command can run
        std::optional<Result<void>> task_result;  // of the task of its last run
        std::shared_ptr<SearchRun> search;        // the query that this task runs, on a search thread
        std::vector<LogAddress> wanted;           // names to be read before the command can run
        bool lock_missed = false;                 // a walker's shard was locked by another: locks.blocked_by()
        /// Inside EXEC nothing can be run again, so names on disk are read at once, under the locks.
        bool read_in_place = false;
        /// A walk passes other nodes' shards by (cluster_state/own_share.h).
        bool own_shards_only = false;

        /// A cluster's flush calls count_flush_step() for each key that it reads or erases.
        std::function<void()> serve_others;  // those that need no data
        uint32_t flush_steps = 0;
        void count_flush_step() {
            constexpr uint32_t kStepsPerSlice = 2048;
            if (++flush_steps % kStepsPerSlice == 0 && serve_others) serve_others();
        }
        bool is_unfinished() const { return lock_missed || !wanted.empty() || listing != nullptr || task != nullptr; }
    } walk;
    NamesAhead names_ahead;  // read for earlier commands
    std::string walk_error;  // the text behind a walk's KeyRefused
    PageOverlay pages{store, batch, now_ms};
    std::vector<std::pair<DbId, std::string>> edited;  // logical databases
    /// How many commands wait for elements, on all threads; null: nobody can. `ready`: keys that may have got some, with
    /// their logical databases.
    const std::atomic<size_t>* element_waits = nullptr;
    bool has_waiting() const { return element_waits != nullptr && element_waits->load(std::memory_order_relaxed) != 0; }
    std::vector<std::pair<DbId, std::string>> ready;
    std::vector<DbId> ready_dbs;  // whose keys may all be others now
    KeyNews news;
    PastValues* past = nullptr;  // told while news' wishes have kPast

    // ---- on a cluster
    CellStore* cells = nullptr;
    std::deque<CellName> cell_names;     // `known` points into them where keys aren't their own names
    const Topology* topology = nullptr;  // of this turn
    /// The shards that the forwarding node wants a walk to cover. Null: those that this node answers for.
    std::shared_ptr<const ShardSet> walked_shards;
    SiblingRules siblings;  // of this turn
    // Keys to come back to afterwards, at most kMostNoted of each kind.
    static constexpr size_t kMostNoted = 64;
    std::vector<std::string> expired;        // that were found so
    std::vector<std::string> long_contexts;  // that were written and might be trimmed (trimmer.h)
    std::string changes;  // what the command changed, as the replicas are told (bus_message.h)
    /// The same with patches in place of large cells; empty: there are none.
    std::string patched_changes;
    /// Set from CellKeyspace::begin() to the next, if the command is such a write.
    std::optional<BlindWrite> blind;
    /// Likewise, by Keyspace::note_push_to_front().
    bool pushes_to_front = false;
    /// The command runs on the leader of a consensus group, and its changes become an entry.
    bool is_linearizable = false;
    /// The command's result depends on something having expired, in `expiry_shard`.
    bool saw_expiry = false;
    ShardId expiry_shard = 0;
    DatabaseNumbers databases;  // of this turn's ring; the identity on a single server
    Colocation colocation;      // likewise; a single server has no rules

    // ---- These take a database and a key as clients name them.
    CellName name_of(DbId db, std::string_view key) const {
        return colocation.rules.name_of(databases.stored(db), key);
    }
    SlotId slot_of(std::string_view key) const { return colocation.rules.slot_of(key); }
    ShardId shard_of_key(std::string_view key) const { return shard_of(slot_of(key)); }
};

class StoreKeyspace : public Keyspace, public LargeValues {
  public:
    StoreKeyspace(RunningCommand& run, std::vector<std::unique_ptr<StoreKeyspace>>& siblings, unsigned db)
        : run_(run), siblings_(siblings), db_(db) {}

    /// Aims at the present physical database. Of what was looked up, run_.found alone still counts.
    virtual void begin() {
        physical_ = run_.store.physical_db(db_);
        RunningCommand::Found& found = run_.found;
        if (found.db != physical_) found.key.bytes = {};
        cached_ = found.key;
        cached_record_ = found.record;
        found.key.bytes = {};
    }
    /// Logs what edit() gave out. Before the batch is committed.
    virtual void finish();

    LargeValues* large_values() override { return this; }
    bool has_log() const override { return run_.store.log_enabled(); }
    void take(std::string_view key) override;
    std::optional<Value> look(std::string_view key, unsigned traces) override;
    void put(std::string_view key, ValueType type, std::string_view bytes, int64_t expire_at_ms) override;
    std::span<char> edit(std::string_view key) override;
    void mark_edited(std::string_view key) override;
    bool is_edited(std::string_view key) override;
    bool erase(std::string_view key) override;
    void set_expiry(std::string_view key, int64_t at_ms) override;
    void add_event(std::string_view key, std::string_view event) override;
    void note_dropped_field(std::string_view name) override {
        KeyspaceCounters::add(run_.counters.expired_fields);
        run_.news.note_dropped_field(name);
    }
    void note_changed_field(std::string_view name) override { run_.news.note_changed_field(name); }
    void put_unannounced(std::string_view key, ValueType type, std::string_view bytes, int64_t expire_at_ms) override;
    bool is_followed() const override { return run_.news.is_followed(); }
    void note_for_replicas(std::span<const std::string_view> words) override;
    PageSet* pages(std::string_view key, std::string_view record) override;
    void rename(std::string_view from, std::string_view to) override;
    void copy(std::string_view from, Keyspace& target, std::string_view to) override;
    bool move(std::string_view key, Keyspace& target) override;
    std::optional<Result<void>> prepare_flush(bool flushes_all) override;

    uint64_t idle_seconds(std::string_view key) override;
    unsigned frequency(std::string_view key) override;
    void set_idle_seconds(std::string_view key, uint64_t seconds) override;
    void set_frequency(std::string_view key, unsigned frequency) override;
    uint64_t memory_usage(std::string_view key) override;

    unsigned db() const override { return db_; }
    unsigned databases() const override { return static_cast<unsigned>(siblings_.size()); }
    Keyspace& in_db(unsigned db) override;
    uint64_t size() const override { return walk().size(); }
    uint64_t expires() const override { return walk().expires(); }
    void flush(bool lazily) override;
    void swap(unsigned a, unsigned b) override;

    uint64_t scan(uint64_t cursor, const Visit& visit) override { return walk().scan(cursor, visit); }
    void scan_slot(SlotId slot, size_t most, const Visit& visit) override { walk().scan_slot(slot, most, visit); }
    std::optional<std::string_view> random_key() override { return walk().random_key(); }
    bool unfinished() const override { return run_.walk.is_unfinished(); }
    void narrow_walk(std::string_view pattern) override { run_.walk.listed_pattern = pattern; }
    std::optional<Result<void>> move_to_tables() override;

  protected:
    DbId watch_db() const { return static_cast<DbId>(db_); }
    /// The database and key that events and blocked commands know a stored name by.
    DatabaseKey shown(std::string_view name) const {
        return run_.cells != nullptr ? run_.databases.key_of(name) : DatabaseKey{watch_db(), name};
    }
    /// The same for the WatchTable.
    DatabaseKey watched_as(std::string_view name) const {
        return run_.cells != nullptr ? split_cell_name(name) : DatabaseKey{watch_db(), name};
    }
    KeyRef ref(std::string_view key) {
        const auto& known = run_.known;
        if (!known.empty() && known[0].bytes.data() == key.data() && known[0].bytes.size() == key.size())
            return known[0];
        return other_ref(key);
    }
    KeyRef other_ref(std::string_view key);
    bool put_head(const KeyRef& key, Record& old, ValueType type, std::string_view bytes, int64_t expire_at_ms);
    Record* record(const KeyRef& key);  // resident, expired or not
    Record* live_record(const KeyRef& key);
    Record* existing(std::string_view key);
    /// A string in pages, as look() gives it. Until finish().
    Value shown_string(std::string_view key, const Value& in_parts, unsigned traces);
    std::string with_own_pages(const KeyRef& from, const PageOwner& owner, const StoreKeyspace& target,
                               const KeyRef& to);
    /// Gives the value to another key. Returns false, with nothing done, if it is small and should be copied.
    bool hand_over(std::string_view from, StoreKeyspace& target, std::string_view to);
    /// Deletes the keys of this database whose pages are in another. All shards are locked.
    void erase_moved_keys();
    /// The record of a hash expires with its last field; what was set for the key stands in the value.
    static int64_t key_expiry(const Record* record);
    void count_look(std::string_view key, bool hit) {
        KeyspaceCounters::add(hit ? run_.lookups->hits : run_.lookups->misses);
        if (hit || !run_.news.any_wish()) return;
        const DatabaseKey missed = shown(key);
        run_.news.note_miss(missed.db, missed.key);
    }
    bool holds(DbId physical, std::string_view key) const;
    void changed(const KeyRef& key);
    void note(KeyChange::What what, std::string_view key, bool changes_type = false) {
        if (__builtin_expect(!run_.news.any_wish(), 1)) return;
        const DatabaseKey noted = shown(key);
        run_.news.note(what, noted.db, noted.key, changes_type);
    }
    /// Call this before the expired value is removed.
    void note_expired(std::string_view key, ValueType type, std::string_view bytes, int64_t expire_at_ms);
    void note_ready(std::string_view key);
    /// Before the first change of any kind.
    void keep_past(const KeyRef& key) {
        if (__builtin_expect(run_.news.any_wish(), 0) && run_.past != nullptr && run_.news.wishes_past())
            tell_past(key);
    }
    void tell_past(const KeyRef& key);
    /// The pages of a key's value, wherever they are.
    PageSet& open_pages(const KeyRef& key, uint64_t collection);
    virtual KeyWalk& walk() const {
        walk_.select(watch_db(), physical_);
        return walk_;
    }

    RunningCommand& run_;
    std::vector<std::unique_ptr<StoreKeyspace>>& siblings_;
    unsigned db_;
    DbId physical_ = 0;
    KeyRef cached_;
    Record* cached_record_ = nullptr;
    mutable KeyWalk walk_{run_};
};

/// Frees this thread's copies of paged strings that were read whole. Between the commands of an EXEC or a
/// script; finish() does it too.
void drop_whole_strings();

/// Hash and slot of a key.
KeyRef make_key_ref(std::string_view key, uint64_t seed);
/// Where the slot is known, and for pages, whose names don't tell it.
KeyRef make_key_ref(std::string_view name, SlotId slot, uint64_t seed);

}  // namespace torc
