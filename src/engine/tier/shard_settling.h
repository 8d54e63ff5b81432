// Corrects one shard's counts of keys after a start.
//
// A start counts the keys of the log and of the table without reading the table, and takes every logged key
// for superseded. Settling looks those keys up. It uncounts the entries that it finds, and forgets the other
// keys.
//
// One thread, with no lock held. It blocks on the disk and on the shard's lock.
#pragma once

#include <functional>
#include <memory>
#include <span>
#include <vector>

#include "engine/tier/merged_index.h"
#include "engine/tier/table_set.h"

namespace torc {

class ShardSettling {
  public:
    using OnReplaced = std::function<void(const RecordView&)>;

    /// The shard must have a table, and the logged keys must be frozen.
    ShardSettling(MergedIndex& index, TableSet& tables, ShardId shard);

    /// Returns false when the shard is settled. After an error it may be called again; after a few of
    /// them it gives up, and leaves the remaining keys superseded and counted twice. `on_replaced` may be
    /// empty.
    Result<bool> step(const OnReplaced& on_replaced);
    /// False if a key may have been in a block that can't be read.
    bool is_exact() const { return is_exact_; }

  private:
    /// Returns false when all keys are looked up.
    Result<bool> settle_some(const OnReplaced& on_replaced);
    TablePoint point_of(const KeyId& key) const;
    std::span<const KeyId> keys_of_next_block() const;
    Result<void> settle(std::span<const KeyId> keys, const OnReplaced& on_replaced);

    MergedIndex& index_;
    TableSet& tables_;
    const ShardId shard_;
    const std::shared_ptr<const ShardTable> table_;
    std::shared_ptr<const SupersededKeys> logged_;
    std::vector<KeyId> keys_;  // the same, in the order of the table
    size_t next_ = 0;
    SupersededKeys kept_;
    unsigned errors_ = 0;
    bool is_exact_ = true;
};

}  // namespace torc
