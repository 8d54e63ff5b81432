// The one way to walk a database's keys, whether they are in memory, in the log or in tables.
//
// A walk tells three outcomes apart:
//
//   a key           is visited as `sound`.
//   corruption      is visited too, as `damaged`, `lost_record` or `lost_block`. Reading again won't help.
//   a failed read   is the call's error, and is never ErrorKind::corrupt. It may pass. The keys that were
//                   visited are then only some of those that exist.
//
// Thread rule: one thread at a time. Calls that return a Result block on the disk.
#pragma once

#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <vector>

#include "engine/log/record_heads.h"
#include "engine/store.h"

namespace torc {

/// The views and pointers are valid during the visit. `slot` is not set for a key in memory.
struct WalkedKey : RecordView {
    enum class State : uint8_t {
        sound,
        damaged,      // the name is known, and the value is corrupt
        lost_record,  // a record of the log is too corrupt to show a name; only `address` is set
        lost_block,   // a part of a table is corrupt or missing, with any number of keys; only `slot` is set
        unread,       // a record of the log that the caller reads later; only `address` is set
    };
    State state = State::sound;
    Record* record = nullptr;              // if the key is in memory
    LogAddress address;                    // if it is not
    const StoredRecord* stored = nullptr;  // for Store::erase_cold(); read_noted() leaves it null

    bool is_sound() const { return state == State::sound; }
    bool has_name() const { return state == State::sound || state == State::damaged; }
};

class KeyCursor {
  public:
    using Visit = std::function<void(const WalkedKey&)>;
    /// Whether walks under the lock read the log, or visit its records as `unread`.
    enum class LogReads : uint8_t { in_place, deferred };

    /// `db` is a physical database. All cells of a cluster node are in database 0.
    explicit KeyCursor(Store& store, DbId db = 0, LogReads log_reads = LogReads::in_place)
        : store_(&store), db_(db), log_reads_(log_reads) {}

    /// Reads the part of the table that the step at this position needs, and then waits for the shard's lock.
    std::unique_lock<ShardLock> lock_bucket(uint64_t position) const;

    // ---- Under the shard's lock. A walk ends at the first failed read. `visit` may load or erase the key
    // that it is shown if that was read from disk, and must change nothing else.
    [[nodiscard]] Result<void> walk_slot(SlotId slot, const Visit& visit) const;
    [[nodiscard]] Result<void> walk_shard(ShardId shard, const Visit& visit) const;
    /// One step of a SCAN, as Store::scan_bucket() describes it. Returns the next position; 0 at the end.
    [[nodiscard]] Result<uint64_t> walk_bucket(uint64_t position, const Visit& visit) const;
    /// Takes up to 32 of those steps. It stops after about 32 KB, or before a step that would read the table.
    /// Returns 0 at the end of the position's shard.
    [[nodiscard]] Result<uint64_t> walk_buckets(uint64_t position, const Visit& visit) const;
    /// Visits the keys that may have this hash, as Store::match_hash() finds them.
    [[nodiscard]] Result<void> walk_hash(SlotId slot, uint64_t hash, const Visit& visit) const;
    /// Visits one key, unless the shard is empty.
    [[nodiscard]] Result<void> walk_random(ShardId shard, uint64_t random, const Visit& visit) const;
    /// Visits the keys in memory, and those in the log as `unread`. It leaves out the table, and does no I/O.
    /// `among` must not be Among::all.
    void walk_index(SlotId slot, const Visit& visit, Among among = Among::index) const;
    /// Brings a sound key that is being visited into memory. Returns null if it has changed since it was
    /// read.
    Record* load(const WalkedKey& key) const;

    // ---- In two phases, so that no lock is held while the disk is read. The keys are those of the moment at
    // which they were noted. All notes must be taken in one hold of the locks; they do no I/O.
    /// Visits the keys of the slots [first, end) of one shard that need no read, and notes the others.
    void note_slots(unsigned first, unsigned end, const Visit& visit);
    /// Notes only the table's keys of those slots, including those of which memory has a copy.
    void note_table(unsigned first, unsigned end);
    /// Notes an `unread` record. This needs no lock, but a record that has moved since then looks lost.
    void note_record(LogAddress address);
    bool has_notes() const { return !in_log_.empty() || !in_tables_.empty(); }
    /// Visits the noted keys in the order of the files, and clears the notes. Long strings in the log come
    /// without their values. No lock is needed.
    [[nodiscard]] Result<void> read_noted(const Visit& visit);

    /// Visits one `unread` record with its whole value. No lock is needed, as for note_record().
    [[nodiscard]] Result<void> read_record(LogAddress address, const Visit& visit) const;

  private:
    struct TableSlots {
        TableSlice slice;
        unsigned first, end;
    };

    /// Visits the keys behind the entries that `list` passes to its argument.
    template <class List>
    Result<void> walk_entries(const List& list, const Visit& visit) const;
    Result<void> read_noted_log(const Visit& visit);

    Store* store_;
    DbId db_;
    LogReads log_reads_;
    std::optional<LogSnapshot> log_;  // keeps the files of the noted records open
    std::vector<LogAddress> in_log_;
    std::vector<TableSlots> in_tables_;
};

}  // namespace torc
