// The types that the store's callers share with its parts.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "base/result.h"
#include "base/types.h"
#include "engine/format/address.h"
#include "engine/format/record_codec.h"
#include "engine/tier/table_hook.h"
#include "engine/tier/table_stats.h"

namespace torc {

class Record;
class ShardTable;
class SupersededKeys;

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

struct Lookup {
    enum class State : uint8_t { absent, resident, cold };
    State state = State::absent;
    Record* record = nullptr;  // resident
    LogAddress address;  // cold: Store::read() this, then install(); it may prove to be another key, or none
};

/// As expire_step() and expire_cold() tell of it; views are good during the call.
struct ExpiredKey {
    std::string_view name;
    ValueType type;
    std::string_view value;
    int64_t expire_at_ms;
    /// The key stays, but fields of its hash have expired. It is reported again until the caller removes
    /// them.
    bool only_fields = false;
};
using OnExpired = std::function<void(DbId, const ExpiredKey&)>;

struct StoreStats {  // sums over all shards; cheap enough for INFO, not for a command
    uint64_t keys = 0;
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

using OnEvicted = std::function<void(DbId, std::string_view)>;
using WorthMemory = bool (*)(ValueType type, std::string_view value);
using VisitStored = std::function<void(const RecordView&, LogAddress)>;

/// When shards are merged into tables. Existing tables are read and kept up to date under any setting.
enum class TableMerging : uint8_t { off, automatic, eager /* for tests: whenever a value is cold */ };

/// Selects the entries that a walk visits.
enum class Among : uint8_t {
    all,            // every key once. Reads the table's blocks, and blocks on the disk for that
    index,          // all records in RAM, and the cold ones in the log. No I/O
    outside_table,  // the keys that a TableSlice of the same lock hold doesn't have. No I/O
};

/// The current records of one database in one shard's table, as of the lock hold in which it was made. Later
/// writes and merges don't change it. Any thread, no lock.
class TableSlice {
  public:
    TableSlice() = default;
    TableSlice(std::shared_ptr<const ShardTable> table, std::shared_ptr<const SupersededKeys> superseded,
               SpaceId db)
        : table_(std::move(table)), superseded_(std::move(superseded)), db_(db) {}

    bool empty() const { return table_ == nullptr; }
    /// The view is valid during the call. The address is for Store::read() and Store::install().
    using Visit = std::function<void(const RecordView&, LogAddress)>;
    /// Visits the records of the slots [first, end) in order; blocks on the disk. ErrorKind::corrupt says
    /// that a part is lost, and all others were visited. Any other error is a failed read, which ends the
    /// walk.
    Result<void> read(unsigned first_slot, unsigned end_slot, const Visit& visit) const;

  private:
    std::shared_ptr<const ShardTable> table_;
    std::shared_ptr<const SupersededKeys> superseded_;
    SpaceId db_ = 0;
};

}  // namespace torc
