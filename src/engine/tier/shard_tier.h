// One shard's table, and which of its entries still count.
//
// An entry counts unless its database was flushed or its key is *superseded*. Each change to a key that the
// table may hold supersedes it. So the shard's keys are those of the index and the table's that count, and
// the two overlap only in table-backed records, which are copies.
//
// While a merge runs or a start is being settled, the keys that were superseded before are *frozen*, so that
// the background thread can read them without the lock.
//
// Thread rule: under the shard's lock.
#pragma once

#include <algorithm>
#include <bitset>
#include <memory>
#include <optional>
#include <unordered_map>
#include <vector>

#include "engine/tier/shard_table.h"
#include "engine/tier/superseded_keys.h"

namespace torc {

using DatabaseSet = std::bitset<kPagesOf>;

/// A record of the log that a merge has copied into its table.
class MergedRecord {
  public:
    /// The key for sorting and searching. A pointer to units() would not be inlined.
    struct Units {
        uint64_t operator()(const MergedRecord& record) const { return record.units(); }
    };

    MergedRecord(LogAddress address, uint32_t padded_size)
        : low_(static_cast<uint32_t>(address.units)),
          high_(static_cast<uint32_t>(address.units >> 32)),
          padded_size_(padded_size) {}
    uint64_t units() const { return uint64_t{high_} << 32 | low_; }
    uint32_t padded_size() const { return padded_size_; }

  private:
    uint32_t low_, high_, padded_size_;
};

struct ShardTier {
    /// Exists from the watermark until the merged entries have left the index.
    struct Merge {
        Lsn watermark = 0;
        DatabaseSet flushed;                             // since the watermark
        uint64_t deletions = 0;                          // before it
        std::unordered_map<uint64_t, uint64_t> origins;  // of records that compaction has moved since
        std::vector<MergedRecord> merged;                // by origin; empty until the new table is in place
    };

    bool shows(SpaceId space) const {
        return table != nullptr && table->has_database(database_of(space)) && !flushed[database_of(space)];
    }
    bool is_superseded(const KeyId& key) const {
        return superseded.contains(key) || (frozen != nullptr && frozen->contains(key));
    }
    bool is_superseded(SpaceId space, const KeyRef& key) const {
        return (superseded.size() != 0 || frozen != nullptr) &&
               is_superseded(KeyId::of(space, key, table->hash_seed()));
    }
    /// Whether the table may have an entry of the key that counts.
    bool may_hold(SpaceId space, const KeyRef& key) const {
        return shows(space) && table->may_contain(space, key) && !is_superseded(space, key);
    }

    /// The address that the record had when the merge began, or when it was written after that.
    LogAddress origin_of(LogAddress address) const {
        const auto moved = merge->origins.find(address.units);
        return moved == merge->origins.end() ? address : LogAddress{moved->second};
    }
    /// Null unless the table has this record of the log, although its entry is still in the index.
    const MergedRecord* merged(LogAddress address) const {
        if (merge == nullptr || merge->merged.empty()) return nullptr;
        const uint64_t units = origin_of(address).units;
        const auto found = std::ranges::lower_bound(merge->merged, units, {}, MergedRecord::Units());
        return found != merge->merged.end() && found->units() == units ? &*found : nullptr;
    }
    size_t bytes() const { return superseded.bytes() + (frozen == nullptr ? 0 : frozen->bytes()); }

    std::shared_ptr<const ShardTable> table;
    DatabaseSet flushed;  // since the table's watermark
    SupersededKeys superseded;
    std::shared_ptr<const SupersededKeys> frozen;
    std::unique_ptr<Merge> merge;
    uint64_t deletions = 0;   // about how many of the superseded keys have no entry in the index
    bool was_merged = false;  // since the start
    size_t counted_bytes = 0;
};

}  // namespace torc
