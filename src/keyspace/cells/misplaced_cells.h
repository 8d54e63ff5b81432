// Cells whose names aren't those that the co-location rules give their keys (docs/internals/colocation.md).
//
// Thread rule: on a thread that may block; these wait for shard locks and for the disk.
#pragma once

#include "cluster/wire/colocation_rules.h"
#include "keyspace/cells/cell_store.h"

namespace torc {

struct MisplacedCell {
    std::string name;
    bool is_tombstone = false;  // false also for a damaged cell
    uint64_t bytes = 0;
};

/// Fails if a read fails. Records that are too damaged to have a name are left out.
Result<std::vector<MisplacedCell>> find_misplaced_cells(Store& store, ShardId shard,
                                                        const ColocationRules& rules);

/// Merges all co-located cells into their keys' own slots, for a node that starts on a BGSAVE folder. The
/// dots stay, so the folders of a cluster's nodes still merge, whatever rules each was saved under. It may be
/// repeated after a crash, and must run before the node serves.
Result<void> undo_colocation(CellStore& cells, int64_t now_ms);
/// For the first start on such a folder. The records of its transactions would change cells under their old
/// names.
Result<void> drop_lock_tables(CellStore& cells, int64_t now_ms);

}  // namespace torc
