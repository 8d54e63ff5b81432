// The calls that merges need of the store's index. All are made under the lock of the shard concerned, unless
// a call says otherwise. Positions are those of HashIndex::walk().
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "engine/format/address.h"
#include "engine/format/key_ttl.h"
#include "engine/index/shard_lock.h"
#include "engine/table/table_entry.h"

namespace torc {

/// One shard's counts of keys in one space, or a change of them.
struct KeyCounts {
    int64_t keys = 0, expires = 0, expires_by_fields = 0;

    void add(ValueType type, std::string_view value, int64_t expire_at_ms) {
        ++keys;
        expires += expire_at_ms != kNoExpiry ? 1 : 0;
        expires_by_fields += torc::expires_by_fields(type, value, expire_at_ms) ? 1 : 0;
    }
};

class MergedIndex {
  public:
    /// One shard's share of the index in one space, without table-backed records.
    struct Census {
        KeyCounts uncounted;  // its records in RAM, minus the shard's present counts
        std::vector<LogAddress> cold;
    };
    /// One shard's share of the index, without table-backed records. Empty if unchanged since a merge.
    struct Load {
        uint64_t entries = 0;
        uint64_t cold = 0;   // of those
        uint64_t bytes = 0;  // of the hash tables and the expiry wheel
    };

    virtual ~MergedIndex() = default;
    virtual ShardLock& shard_lock(ShardId shard) = 0;
    /// The spaces that exist, in rising order. No lock.
    virtual std::vector<SpaceId> spaces() = 0;
    virtual Load load(ShardId shard, std::span<const SpaceId> spaces) = 0;

    /// Appends the addresses of the bucket's records that are written to the log, and returns the next
    /// bucket's position. Dirty pages are logged again instead, and so are records in RAM whose address is in
    /// `damaged`.
    virtual uint64_t list_bucket(SpaceId space, SlotId slot, uint64_t position,
                                 std::span<const LogAddress> damaged, std::vector<LogAddress>& into) = 0;
    /// Removes the bucket's cold entries that are in ShardTier::merged(), and makes such records in RAM
    /// table-backed. Returns the next bucket's position.
    virtual uint64_t drop_bucket(SpaceId space, SlotId slot, uint64_t position) = 0;
    /// Removes some of the expiry wheel's references to keys that have left the index. Call it until it
    /// returns false.
    virtual bool purge_wheel(ShardId shard) = 0;
    /// Takes an entry of the table out of the counts of keys.
    virtual void uncount(const TableEntry& entry) = 0;
    virtual Census take_census(ShardId shard, SpaceId space) = 0;
    virtual void add_counts(ShardId shard, SpaceId space, const KeyCounts& change) = 0;
    /// Logs the table-backed records in these ranges of one shard, which are in order and disjoint.
    virtual void log_copies_again(std::span<const TableRange> ranges) = 0;
};

}  // namespace torc
