// Corrects one shard's counts of keys after a block of its table was found damaged.
//
// Nobody knows which keys the block had, or which of them were replaced before. So the shard is counted
// again: the entries of the index, and those of the table that can be read and aren't superseded. Lost
// entries that have a copy in RAM are logged again, and keep counting.
//
// One thread, with no lock held. It reads the whole table, and blocks on the shard's lock.
#pragma once

#include "engine/log/segment_set.h"
#include "engine/tier/merged_index.h"
#include "engine/tier/table_set.h"

namespace torc {

/// The shard must be settled and have a table with a file, and no merge of it may run meanwhile. After an
/// error the counts are unchanged.
Result<void> recount_damaged_shard(SegmentSet& segments, MergedIndex& index, TableSet& tables, ShardId shard);

}  // namespace torc
