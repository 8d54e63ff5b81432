// The segments of one data directory: which exist, which are sealed, how much in each is live, reading a
// record by its address, and the manifest that names them. Thread-safe unless said otherwise; reading keeps a
// segment's file open although compaction may have removed it meanwhile.
//
// Directory:  MANIFEST  LOCK  <id>.seg  <id>.hint  <id>.table      (id: 16 hex digits)
// Recovery takes the segments the manifest lists, plus the segments of origin `log` that weren't sealed yet
// (manifest.h tells them); anything else is a leftover and is removed.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/io/disk.h"
#include "base/result.h"
#include "base/types.h"
#include "engine/format/address.h"
#include "engine/format/format.h"
#include "engine/format/space.h"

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

class SegmentSet {
  public:
    virtual ~SegmentSet() = default;

    /// Locks the directory (creating it when missing), reads the manifest, removes leftovers. ErrorKind::busy
    /// when another process runs on it; corrupt with a remedy when the manifest can't be used.
    static Result<std::unique_ptr<SegmentSet>> open(Disk& disk, const std::string& directory,
                                                    uint64_t random_seed, unsigned databases);

    /// The seed of hash64 for index hashes, fixed with the directory.
    virtual uint64_t hash_seed() const = 0;
    virtual const std::string& directory() const = 0;

    /// Finds the newest record of every key: hint files of sealed segments and a scan of the others, merged
    /// by hash. Keys come in the order of (slot, hash). Called once, before any append. `expected` is called
    /// first with the number of hint entries per slot (an upper bound of the keys), so that tables can be
    /// sized. `progress` with 0..1. Expired keys are passed on like others: the caller hides them. Live bytes
    /// of all keys passed on are already accounted. Pages whose newest record is a delta are neither passed on
    /// nor accounted: the report lists them in `redo`. Records up to the watermark of their shard's table are left out.
    virtual Result<RecoveryReport> recover(const std::function<void(SlotId, SpaceId, uint64_t)>& expected,
                                           const std::function<void(const RecoveredKey&)>& on_key,
                                           const std::function<void(double)>& progress) = 0;

    /// Reads and verifies the record at an address; blocking. ErrorKind::corrupt when its header or place is
    /// wrong. size_hint: padded size if known, else 0 (then one read of 4 KB and perhaps a second).
    virtual Result<StoredRecord> read(LogAddress address, uint32_t size_hint) const = 0;

    /// As read(), but fails with ErrorKind::busy instead of waiting for the disk.
    virtual Result<StoredRecord> read_cached(LogAddress address, uint32_t size_hint) const = 0;
    /// Asks the kernel to read the record ahead.
    virtual void will_read(LogAddress address) const = 0;

    /// Live-byte accounting, relaxed atomics: called under shard locks.
    virtual void add_live(LogAddress address, uint32_t padded_size) = 0;
    virtual void remove_live(LogAddress address, uint32_t padded_size) = 0;

    virtual std::vector<SegmentInfo> list() const = 0;
    virtual uint64_t total_bytes() const = 0;
    virtual uint64_t live_bytes() const = 0;

    // The log's and the compaction's side of it is in segment_set_writer.h.
};

}  // namespace torc
