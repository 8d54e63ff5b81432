// Reads a shard's lock table (transaction/lock_table.h) from this node's copy, outside the steps that change
// it.
//
// Thread rule: under the shard's lock. A table that has left memory is read from disk in place.
#pragma once

#include <functional>

#include "transaction/lock_table.h"

namespace torc {

class CellStore;
struct RunningCommand;

class StoredLocks {
  public:
    /// A leaderless table is that of this node's datacenter.
    StoredLocks(CellStore& cells, ShardId shard, bool is_linearizable)
        : cells_(cells), shard_(shard), is_linearizable_(is_linearizable) {}

    std::string name() const;
    /// Calls `visit` if the table exists. Returns false if it is damaged.
    bool read(const std::function<void(const LockTable&)>& visit) const;

    /// As those of LockTable. A damaged table locks all keys.
    bool is_locked(std::span<const uint64_t> keys) const;
    bool has_parts() const;
    LockVerdict judge(const ShardStep& step) const;

  private:
    LockTable::IsLapsed lapse_rule() const;

    CellStore& cells_;
    const ShardId shard_;
    const bool is_linearizable_;
};

/// True if a transaction has locked the cell, or with `or_its_shard` any key of its shard and level.
bool is_locked_cell(const RunningCommand& run, std::string_view name, bool or_its_shard = false);

}  // namespace torc
