// Makes a data directory that has only some shards of a cut log, so that opening it takes only their memory.
//
// It links the same segments, but its hint files list only those shards' records, and its manifest only their
// tables. It also has the pages of the shards that hold pages of their renamed keys. Keys of other shards
// must not be looked up in it.
//
// Blocks on the disk; any thread.
#pragma once

#include <string>

#include "base/result.h"
#include "tools/restore/log_cut.h"
#include "tools/restore/shard_weights.h"

namespace torc {

/// Replaces `directory` if it exists.
Result<void> slice_log(const CutLog& log, ShardRange shards, const std::string& directory);

}  // namespace torc
