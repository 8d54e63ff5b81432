#include "engine/tier/merge_policy.h"

#include <algorithm>

namespace torc {
namespace {

// The share of its table that a shard's changes must reach. Write amplification is about the same number.
constexpr uint64_t kSteadyShare = 5;
constexpr uint64_t kLoadingShare = 2;
constexpr uint64_t kDiskShortShare = 16;
constexpr uint64_t kIdleShare = 16;
constexpr uint64_t kTidyShare = 128;
constexpr uint64_t kPressedShare = 256;

constexpr uint64_t kMaxRewrittenPerChange = 1 << 20;  // bytes, unless a fifth of the table is dead
constexpr uint64_t kWorthASync = 512;                 // entries of one shard, while writes go on
constexpr uint64_t kWorthFirstTables = 16384;         // cold entries of all shards
constexpr uint64_t kMinIndexBudget = 256 << 10;

/// The memory that cold entries may take: a quarter of the limit, or half of what is left.
uint64_t index_budget(const MergeConditions& conditions) {
    if (conditions.maxmemory == 0) return UINT64_MAX / 2;
    const uint64_t left = conditions.maxmemory - std::min(conditions.maxmemory, conditions.fixed_bytes);
    return std::max(std::clamp(left / 2, conditions.maxmemory / 32, conditions.maxmemory / 4),
                    kMinIndexBudget);
}

bool is_worth_merging(const ShardLoad& load, const MergeConditions& conditions) {
    if (load.wants_rewrite) return true;
    if (conditions.is_eager) return load.freeable + load.flushed_entries != 0;
    if (load.flushed_entries != 0 && load.flushed_entries >= load.table_entries / kSteadyShare) return true;
    if (load.changes < load.table_bytes / kMaxRewrittenPerChange &&
        load.dead_entries * kSteadyShare < load.table_entries)
        return false;
    if (conditions.is_idle)
        return load.changes + load.flushed_entries >
               load.table_entries / (conditions.may_tidy ? kTidyShare : kIdleShare);
    if (conditions.is_disk_short && load.freeable > load.table_entries / kDiskShortShare) return true;
    // New keys leave nothing dead in the table, so they may wait as long as the index has room.
    if (load.grows && load.dead_entries * kSteadyShare < load.freeable)
        return load.freeable >= std::max(4 * kWorthASync, load.table_entries / kLoadingShare);
    return load.freeable >= std::max(kWorthASync, load.table_entries / kSteadyShare);
}

}  // namespace

MergePlan plan_merges(std::span<const ShardLoad> loads, const MergeConditions& conditions) {
    std::vector<ShardId> candidates;
    uint64_t freeable = 0, bytes = 0;
    bool has_tables = false;
    for (size_t shard = 0; shard < loads.size(); ++shard) {
        const ShardLoad& load = loads[shard];
        has_tables |= load.has_table;
        if (load.is_excluded || !(load.has_table || conditions.may_add_tables)) continue;
        if (load.grows && !conditions.has_room_to_grow) continue;
        candidates.push_back(static_cast<ShardId>(shard));
        freeable += load.freeable;
        bytes += load.freeable_bytes;
    }
    const uint64_t budget = index_budget(conditions);
    if (!has_tables && !conditions.is_eager && freeable < kWorthFirstTables && bytes <= budget) return {};
    std::ranges::stable_sort(candidates, std::greater(),
                             [&](ShardId shard) { return loads[shard].freeable_bytes; });

    MergePlan plan;
    for (const ShardId shard : candidates) {
        const ShardLoad& load = loads[shard];
        const bool is_pressed = bytes > budget && load.freeable > load.table_entries / kPressedShare;
        if (!is_pressed && !is_worth_merging(load, conditions)) continue;
        plan.lags |= is_pressed && bytes > budget + budget / 2;
        plan.shards.push_back(shard);
        bytes -= load.freeable_bytes;
    }
    return plan;
}

}  // namespace torc
