// The types that the store's callers use with tables (docs/internals/tables.md).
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

class ShardTable;
class SupersededKeys;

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
