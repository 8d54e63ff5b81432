// A small cache of decoded ranges of tables, for walks. A SCAN visits a few entries per step, and its caller
// then reads each by its address. Without the cache, each of those would decompress a block.
//
// A *window* is an aligned range of positions in one run, with about 16 KB of entries.
//
// Thread-safe. Calls that return a Result block on the disk.
#pragma once

#include <array>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "engine/tier/shard_table.h"

namespace torc {

struct TableWindow {
    struct Entry {
        TableEntry entry;  // views `bytes`
        LogAddress address;
        bool has_value = true;  // large values are left out
    };
    uint64_t generation = 0;
    TableRange range;
    bool is_complete = true;  // false: entries are lost
    std::vector<Entry> entries;
    std::string bytes;
};

class TableWindows {
  public:
    static TableRange range_at(const ShardTable& table, const TablePoint& point);
    /// The aligned range around the point that holds between `entries` and twice as many, on average.
    static TableRange range_at(const ShardTable& table, const TablePoint& point, uint64_t entries);

    /// Null if the window isn't in the cache.
    std::shared_ptr<const TableWindow> cached(const ShardTable& table, const TablePoint& point) const;
    Result<std::shared_ptr<const TableWindow>> get(const ShardTable& table, const TablePoint& point);
    /// The record at an address that a walk gave. corrupt: it is lost, or the address is of another table.
    Result<StoredRecord> read(const ShardTable& table, LogAddress address) const;

  private:
    static constexpr size_t kWindows = 64;

    mutable std::mutex mutex_;
    std::array<std::shared_ptr<const TableWindow>, kWindows> windows_;
    size_t oldest_ = 0;
};

}  // namespace torc
