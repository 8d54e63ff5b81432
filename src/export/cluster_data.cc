#include "export/cluster_data.h"

#include <mutex>

#include "engine/key_cursor.h"

namespace torc {

bool holds_only_cells(Store& store, unsigned databases) {
    for (unsigned db = 1; db < databases; ++db)
        if (store.db_size(static_cast<DbId>(db)) != 0) return false;
    bool has_cell = false, has_other = false;
    const auto note_type = [&](const WalkedKey& key) {
        if (key.has_name()) (key.type == ValueType::cell ? has_cell : has_other) = true;
    };
    const KeyCursor cursor(store);
    for (ShardId shard = 0; shard < kShards; ++shard) {
        const std::lock_guard guard(store.shard_lock(shard));
        // One draw recognizes a single server's directory.
        if (!cursor.walk_random(shard, 0, note_type) || has_other) return false;
        if (has_cell && (!cursor.walk_shard(shard, note_type) || has_other)) return false;
    }
    return has_cell;
}

}  // namespace torc
