// The tables of all shards of one store.
//
// Thread rule: a ShardTier belongs to its shard's lock, and so do the calls that take one. All else is for
// any thread, unless it says otherwise.
#pragma once

#include <array>
#include <atomic>
#include <memory>
#include <mutex>
#include <span>
#include <vector>

#include "engine/tier/shard_tier.h"
#include "engine/tier/table_stats.h"
#include "engine/tier/table_windows.h"

namespace torc {

class TableSet {
  public:
    using Tables = std::vector<std::shared_ptr<const ShardTable>>;  // by shard; null: none

    /// All memory is counted in `used_bytes`, which must outlive this.
    explicit TableSet(std::atomic<int64_t>& used_bytes);
    ~TableSet();
    TableSet(const TableSet&) = delete;
    TableSet& operator=(const TableSet&) = delete;

    /// Reads the footers of the listed tables. Blocks; before any other call.
    Result<void> open(Disk& disk, TableFiles::Options options, std::span<const ManifestTable> listed,
                      RecoveryReport& report);

    /// False until the first merge begins. It is set before that takes a shard's lock, and stays set.
    bool is_active() const { return is_active_.load(std::memory_order_relaxed); }
    void activate() { is_active_.store(true, std::memory_order_relaxed); }

    ShardTier& tier(ShardId shard) { return tiers_[shard]; }
    const ShardTier& tier(ShardId shard) const { return tiers_[shard]; }
    /// Call it after changing the tier's sets of keys.
    void recount(ShardTier& tier);
    void supersede(ShardTier& tier, const KeyId& key);
    void freeze(ShardTier& tier);
    /// Ends the freeze. Those of the frozen keys that are in `kept` stay superseded.
    void thaw(ShardTier& tier, const SupersededKeys& kept);
    /// Makes the file the shard's table. The old one's file is removed once nobody reads it.
    void install(ShardTier& tier, std::shared_ptr<const Table> file, const ManifestTable& listing);
    /// The generation of the shard's table, as of the last time that no merge of it was half done. 0: it has
    /// none.
    uint64_t generation(ShardId shard) const { return generations_[shard].load(std::memory_order_acquire); }
    void end_merge(ShardId shard) { generations_[shard].fetch_add(1, std::memory_order_release); }

    std::shared_ptr<const ShardTable> table(ShardId shard) const;
    std::shared_ptr<const Tables> tables() const;
    TableFiles& files() const { return *files_; }
    TableWindows& windows() const { return windows_; }
    /// Leaves the figures about merges at zero.
    TableStats stats() const;
    /// The memory of footers, block indexes and filters.
    uint64_t fixed_bytes() const { return files_->stats().memory_bytes; }

    /// May be too early, but never too late. INT64_MAX: never.
    int64_t next_due_ms(ShardId shard) const { return next_due_ms_[shard].load(std::memory_order_relaxed); }
    /// Call it after taking or repeating due times of the shard's table.
    void update_next_due(ShardId shard);

    /// Grows whenever a table comes to want a recount.
    uint64_t recount_requests() const { return recount_requests_->load(); }

    /// The lowest watermark of the merges that run; UINT64_MAX: none does.
    std::atomic<Lsn> merging_since{UINT64_MAX};

  private:
    std::atomic<bool> is_active_{false};
    /// Points to the store's count until this is destroyed. A reader may keep its table longer.
    std::shared_ptr<std::atomic<std::atomic<int64_t>*>> used_bytes_;
    std::atomic<int64_t> superseded_bytes_{0};
    const ShardTable::RecountRequests recount_requests_ = std::make_shared<std::atomic<uint64_t>>(0);
    std::shared_ptr<TableFiles> files_;
    std::vector<ShardTier> tiers_;
    mutable TableWindows windows_;
    std::array<std::atomic<int64_t>, kShards> next_due_ms_;
    std::array<std::atomic<uint64_t>, kShards> generations_{};

    mutable std::mutex mutex_;  // of tables_
    std::shared_ptr<const Tables> tables_;
};

}  // namespace torc
