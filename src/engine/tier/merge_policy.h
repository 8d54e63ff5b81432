// Decides which shards are merged. Pure functions: any thread.
//
// A merge rewrites the shard's whole table, so it must be worth that. It frees the memory of cold index
// entries and of deletions, and the disk space of the log's records and of flushed databases.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "base/types.h"

namespace torc {

struct ShardLoad {
    uint64_t changes = 0;   // keys that were written or deleted since the watermark
    uint64_t freeable = 0;  // those of them that have no value in RAM
    uint64_t freeable_bytes = 0;
    uint64_t table_entries = 0;
    uint64_t flushed_entries = 0;  // of those
    uint64_t dead_entries = 0;     // likewise: about how many are superseded
    uint64_t table_bytes = 0;
    bool has_table = false;
    bool grows = false;  // the new table would have more entries than the old one
    bool wants_rewrite = false;
    bool is_excluded = false;  // it can't be merged now
};

struct MergeConditions {
    uint64_t maxmemory = 0;    // 0: no limit
    uint64_t fixed_bytes = 0;  // memory that neither merging nor unloading can free
    bool may_add_tables = false;
    bool is_eager = false;
    bool is_idle = false;   // nothing was written for some seconds
    bool may_tidy = false;  // besides: the pause is long, or follows so many writes that they needed merges
    bool is_disk_short = false;
    bool has_room_to_grow = true;  // on the disk
};

struct MergePlan {
    std::vector<ShardId> shards;  // the most urgent first
    bool lags = false;            // writers should wait
};

/// `loads`: by shard.
MergePlan plan_merges(std::span<const ShardLoad> loads, const MergeConditions& conditions);

}  // namespace torc
