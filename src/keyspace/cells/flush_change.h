// The change by which an entry deletes all keys of a shard. A list of the keys could outgrow a frame of the
// bus.
//
//   key    any name whose slot lies in the shard
//   cell   [0xf0] for all databases, or [0xf0][database]
//
// Thread rule: any thread; apply_flush() under the shard's lock.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "keyspace/cells/cell_store.h"

namespace torc {

inline constexpr char kFlushForm = '\xf0';

inline bool is_flush(std::string_view cell) {
    return cell.starts_with(kFlushForm) && cell.size() <= 2;
}

/// True if the changes add nothing, so that they may be logged on a full disk.
bool only_deletes(std::string_view changes);

/// `db`: nothing for all databases.
void append_flush(std::string& changes, ShardId shard, std::optional<DbId> db);

/// Erases the keys, and waits for those on disk. Returns false if the disk failed, so that some may be left.
bool apply_flush(CellStore& cells, WriteBatch& batch, ShardId shard, std::string_view cell);

}  // namespace torc
