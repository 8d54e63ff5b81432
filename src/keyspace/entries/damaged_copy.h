// Gives up the damaged parts of this node's copy, so that the other replicas restore them. Only a state
// transfer may replace a linearizable key, so for such a key the node also gives up its copy of the group.
//
// Thread rule: a thread that may block, and holds no shard lock.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "keyspace/cells/cell_store.h"

namespace torc {

/// Reads the cell and all its pages. It does nothing if they are sound, if the key isn't linearizable, or if
/// no other node owns it.
void give_up_if_damaged(CellStore cells, std::string_view name, int64_t now_ms);

/// Reads the pages of all values in the slot. It drops each value that lacks one and that another node keeps
/// too, and the shard then catches up.
void drop_values_with_lost_pages(CellStore cells, SlotId slot, int64_t now_ms);

/// Recounts the shard, with its lock held, after a block of its table was lost. Its trees then differ from
/// those of every other copy. Changes nothing if the disk fails.
void uncount_lost_cells(CellStore cells, ShardId shard);

/// Makes the keys in the damaged blocks of the shard's table absent, and recounts the shard with its lock
/// held. The shard then catches up, and its group's copy is given up if it may have had linearizable keys
/// there. Returns the collections that have lost pages. Changes nothing if the disk fails.
std::vector<std::string> forget_table_damage(CellStore cells, ShardId shard, int64_t now_ms);

/// Recounts each shard that has one of these records, and makes it catch up. After a failed read the shard
/// stays as it is, and the next walk reports its records again.
void write_off_lost_records(CellStore cells, const LostRecords::Addresses& reported, int64_t now_ms);

}  // namespace torc
