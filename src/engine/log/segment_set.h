// The segments of one data directory: which exist, which are sealed, how much in each is live, reading a
// record by its address, and the manifest that names them. Thread-safe unless said otherwise; reading keeps a
// segment's file open although compaction may have removed it meanwhile.
//
// Directory:  MANIFEST  LOCK  <id>.seg  <id>.hint  <id>.table      (id: 16 hex digits)
// Recovery takes the segments the manifest lists, plus the segments of origin `log` that weren't sealed yet
// (manifest.h tells them); anything else is a leftover and is removed.
//
// Life of a log segment:         reserve -> adopt (when the file exists) -> seal.
// Life of a compaction output:   reserve -> create its file, adopt -> write -> finish -> relocate the index
//                                -> replace(sources, outputs). Or discard.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <shared_mutex>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/io/disk.h"
#include "base/result.h"
#include "base/types.h"
#include "engine/format/address.h"
#include "engine/format/format.h"
#include "engine/format/hint_file.h"
#include "engine/format/manifest.h"
#include "engine/format/space.h"
#include "engine/log/reserved_disk.h"
#include "engine/log/segment_table.h"

namespace torc {

/// One record as read from a segment; the views point into `bytes`.
struct StoredRecord {
    std::string bytes;
    Lsn lsn = 0;
    SlotId slot = 0;
    SpaceId db = 0;
    format::RecordKind kind{};
    ValueType type{};
    int64_t expire_at_ms = kNoExpiry;
    std::string_view key;
    std::string_view value;
    bool value_damaged = false;  // the key is right, the value isn't
    uint32_t value_length = 0;   // also of a damaged one
    uint32_t padded_size = 0;
    bool is_absent = false;  // the table doesn't hold the key that was asked for; `key` differs from that
    bool is_in_lost_block = false;  // of a table: the value counts as damaged, but the key may never have existed
};

/// A live key as recovery hands it to the index.
struct RecoveredKey {
    uint64_t hash;
    Lsn lsn;
    int64_t expire_at_ms;
    LogAddress address;
    uint32_t padded_size;
    SlotId slot;
    SpaceId db;
    ValueType type;
    bool damaged;  // reads must fail; nothing older may show
    /// Why the record expires, if it does (key_ttl.h). unknown: only the record itself tells.
    enum class Expiry : uint8_t { key_ttl, fields, unknown } expiry;
    /// Whether it's a hash with a field that expires. unknown: only the record itself tells.
    enum class Fields : uint8_t { stay, expire, unknown } fields;
    uint64_t hash2;
    /// A tombstone, or a page that is to be redone. It is passed on only because the shard's table may hold the key.
    bool is_deletion;
};

struct SegmentInfo {
    uint64_t id = 0;
    uint32_t place = 0;
    uint64_t bytes = 0;       // file size
    uint64_t live_bytes = 0;  // padded sizes of the records that the index points to
    Lsn lowest_lsn = 0;
    Lsn highest_lsn = 0;
    bool sealed = false;
    uint64_t flawed_bytes = 0;  // what the start found damaged, if it was unsealed then
};

/// A live page or key whose newest record is a delta.
struct RedoPage {
    uint64_t hash = 0;           // of its name, for the index
    uint64_t image_segment = 0;  // 0: it has no image
    uint64_t image_offset = 0;
    Lsn image_lsn = 0;
    Lsn last_delta_lsn = 0;
    LogAddress last_delta;
    uint32_t image_bytes = 0;  // padded
    SlotId slot = 0;
    SpaceId db = 0;
    bool is_given_up = false;  // its deltas follow a tombstone, as `torc check --repair` leaves them
};

struct RedoPlan {
    std::vector<RedoPage> pages;
    std::vector<uint64_t> segments;  // ids of those with deltas that the pages need, ascending
};

struct RecoveryReport {
    Lsn highest_lsn = 0;
    uint64_t keys = 0;
    uint64_t damaged_records = 0;
    uint64_t unreadable_ranges = 0;     // not even a header could be read
    std::optional<Lsn> lost_after;      // set if the log lacks records with unknown keys; their LSNs are higher
    uint64_t truncated_bytes = 0;       // of a torn tail
    std::vector<std::string> messages;  // file, offset and what, for the log
    std::vector<SlotId> slots_of_lost_pages;  // one for each page that couldn't be rebuilt
    /// logical -> physical database
    std::vector<DbId> databases;
    std::vector<Lsn> flushed_at;  // by physical database: its last flush record, or 0
    RedoPlan redo;
};

struct SegmentScan;

class SegmentSet {
  public:
    /// Locks the directory (creating it when missing), reads the manifest, removes leftovers. ErrorKind::busy
    /// when another process runs on it; corrupt with a remedy when the manifest can't be used.
    static Result<std::unique_ptr<SegmentSet>> open(Disk& disk, const std::string& directory,
                                                    uint64_t random_seed, unsigned databases);

    SegmentSet(Disk& disk, std::string directory, std::unique_ptr<DirectoryLock> lock, Manifest manifest);

    /// Fills the table from the manifest and the directory's file names, and removes leftovers.
    Result<void> load(const std::vector<std::string>& names);

    /// The seed of hash64 for index hashes, fixed with the directory.
    uint64_t hash_seed() const { return hash_seed_; }
    const std::string& directory() const { return directory_; }

    /// Finds the newest record of every key: hint files of sealed segments and a scan of the others, merged
    /// by hash. Keys come in the order of (slot, hash). Called once, before any append. `expected` is called
    /// first with the number of hint entries per slot (an upper bound of the keys), so that tables can be
    /// sized. `progress` with 0..1. Expired keys are passed on like others: the caller hides them. Live bytes
    /// of all keys passed on are already accounted. Pages whose newest record is a delta are neither passed on
    /// nor accounted: the report lists them in `redo`. Records up to the watermark of their shard's table are left out.
    Result<RecoveryReport> recover(const std::function<void(SlotId, SpaceId, uint64_t)>& expected,
                                   const std::function<void(const RecoveredKey&)>& on_key,
                                   const std::function<void(double)>& progress);

    /// Reads and verifies the record at an address; blocking. ErrorKind::corrupt when its header or place is
    /// wrong. size_hint: padded size if known, else 0 (then one read of 4 KB and perhaps a second).
    Result<StoredRecord> read(LogAddress address, uint32_t size_hint) const;

    /// As read(), but fails with ErrorKind::busy instead of waiting for the disk.
    Result<StoredRecord> read_cached(LogAddress address, uint32_t size_hint) const;
    /// Asks the kernel to read the record ahead.
    void will_read(LogAddress address) const;

    /// Live-byte accounting, relaxed atomics: called under shard locks.
    void add_live(LogAddress address, uint32_t padded_size) { table_.add_live(address.place(), padded_size); }
    void remove_live(LogAddress address, uint32_t padded_size) {
        table_.add_live(address.place(), -static_cast<int64_t>(padded_size));
    }

    std::vector<SegmentInfo> list() const;
    uint64_t total_bytes() const;
    uint64_t live_bytes() const;

    // ---- The writing side, for the log, for compaction and for backups. Only reserve() and the lookups
    // of a segment may be called under a spin lock; the others do I/O.

    ReservedDisk& disk() { return disk_; }
    uint64_t directory_id() const { return directory_id_; }
    std::string segment_path(uint64_t id) const;
    std::string hint_path(uint64_t id) const;

    /// No I/O.
    SegmentTicket reserve(uint64_t max_bytes, format::SegmentOrigin origin) {
        return table_.reserve(max_bytes, origin);
    }
    /// Gives back a ticket that was never adopted.
    void release(const SegmentTicket& ticket) { table_.release(ticket); }

    /// The file stands at segment_path(ticket.id): reads at its place work from now on.
    void adopt(const SegmentTicket& ticket, std::shared_ptr<File> file);
    /// Another file took this one's name (after a failed sync). Readers of the old one finish on it.
    void exchange_file(uint64_t id, std::shared_ptr<File> file);
    /// Appending to an adopted segment: its size and LSNs, for list(). Cheap.
    void note_written(uint64_t id, uint64_t bytes, Lsn lowest_lsn, Lsn highest_lsn);

    /// Closes a log segment, which the log has synced: scans it, writes its hint file, lists it in the
    /// manifest. Segments of the log are sealed in the order of their LSNs. A segment without a record is
    /// removed instead.
    Result<void> seal(uint64_t id);
    /// Syncs a compaction's output and does the same, but doesn't list it yet: replace() does that.
    Result<SegmentInfo> finish(uint64_t id);
    /// Lists the outputs and drops the sources in one replacement of the manifest, then removes the sources'
    /// files. Before the call no index entry may refer to a source any more. Without outputs this works on a
    /// full disk, too: the sources go first, and the manifest when there's room.
    Result<void> replace(std::span<const uint64_t> sources, std::span<const uint64_t> outputs);
    /// Removes an adopted segment that isn't listed (a compaction that gave up, an empty log segment).
    Result<void> discard(uint64_t id);
    /// Log segments that aren't sealed, by id, which is the order of their LSNs.
    std::vector<uint64_t> unsealed_log_segments() const;

    /// Invariant 9: whether a segment other than `except` may hold a record older than `lsn`, of any key
    /// at all: what flush and swap records ask.
    bool may_hold_older(Lsn lsn, std::span<const uint64_t> except) const;

    /// The segment's file, for a SegmentScanner or to read entries one by one.
    Result<std::shared_ptr<File>> segment(uint64_t id) const;
    bool find_segment(LogAddress address, TableSegment& into) const {
        return table_.find_place(address.place(), into);
    }
    /// A sealed segment's hints; corrupt or not_found when they can't be used.
    Result<std::shared_ptr<HintFile>> hints(uint64_t id) const;
    LogAddress address_of(uint64_t id, uint64_t offset) const;

    /// Marks the directory as one with records that older formats don't know, before the first is written
    /// (manifest.h). Returns the version that is stored. It stays as it was if the disk is too full and the
    /// directory admits pages already.
    Result<uint32_t> admit_all_types();

    /// The tables that the manifest lists, by shard.
    std::vector<ManifestTable> tables();
    /// Higher than that of any table in the directory. No I/O.
    uint64_t new_table_id() { return next_table_id_.fetch_add(1); }
    /// Lists the tables in place of their shards' older ones, in one replacement of the manifest. After an
    /// error the disk may have either manifest.
    Result<void> list_tables(std::span<const ManifestTable> tables);

    /// Until commit_manifest() succeeds, a start finds only the segments and tables that are listed now.
    /// Meanwhile seal() and list_tables() take effect in memory only, and replace() is refused. The log must
    /// be off and sealed. A repeated call keeps the first state, and must follow an error of either call
    /// before anything is logged.
    Result<void> freeze_manifest();
    /// Stores all changes since the freeze at once. After an error the disk may have either manifest.
    Result<void> commit_manifest();
    bool is_manifest_frozen() const { return is_frozen_.load(); }

    /// While any holder lives, no file of the directory is removed and the manifest isn't replaced:
    /// what it says stays as it is. Keep it short (hard links); to be dropped by the thread that took it.
    std::shared_ptr<void> hold();

  private:
    Result<StoredRecord> read(LogAddress address, uint32_t size_hint, bool may_wait) const;
    Result<void> load_listed(const ManifestSegment& listed);
    /// True when the unlisted file belongs to the log's tail and was taken in.
    Result<bool> load_unlisted(uint64_t id);
    /// Scans a synced segment and writes its hint file. The scan's entries are sorted on return.
    Result<SegmentScan> close_segment(const TableSegment& segment);
    Result<void> discard_locked(uint64_t id);
    Manifest with_counters(Manifest manifest) const;
    Result<void> store_locked(Manifest next);
    Result<void> write_locked(const Manifest& manifest);
    void remove_files(uint64_t id);
    /// Removes segments that the manifest on disk still lists.
    Result<void> remove_unlisted(std::span<const uint64_t> ids);

    mutable ReservedDisk disk_;  // a way to the disk, no state of the set
    const std::string directory_;
    const std::unique_ptr<DirectoryLock> lock_;
    const uint64_t directory_id_;
    const uint64_t hash_seed_;
    mutable SegmentTable table_;
    std::atomic<uint64_t> next_table_id_{1};
    std::shared_mutex change_mutex_;
    Manifest manifest_;                // behind change_mutex_
    bool manifest_uncertain_ = false;  // likewise: replacing it failed, and the disk may hold either
    std::vector<uint64_t> gone_;       // likewise: have a file that says so until the manifest does
    Manifest frozen_;                  // likewise: stays on the disk while is_frozen_
    std::atomic<bool> is_frozen_{false};
};

}  // namespace torc
