// Makes a data directory that shows a node as it was at one moment.
//
// The directory has symbolic links to the backup's files, which stay unchanged and may be on read-only media.
// Its manifest lists the base and the log as sealed segments, the last one only up to the cut. Each gets
// a hint file, so that recovery need not hold its records in memory. Those files take 48 bytes per record.
//
// Blocks on the disk; any thread.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <utility>

#include "base/result.h"
#include "tools/backup/moments.h"
#include "tools/restore/shard_weights.h"

namespace torc {

struct CutLog {
    std::string directory;
    Manifest manifest;  // its highest LSN is that of the last change that is kept, or 0
    ShardWeights weights;
    /// The shard of a renamed key, and the shard that has its pages. It may include keys that are gone.
    std::set<std::pair<ShardId, ShardId>> homes;
    bool had_damage = false;  // the node's files were damaged before the backup
};

/// Verifies the files, and keeps every frame whose last LSN is at most `cut`. `directory` must not exist.
/// Segments are read in parallel as far as `memory_bytes` allows. `progress`: 0 to 1. ErrorKind::refused: the
/// base has later changes. ErrorKind::corrupt names the damaged file.
Result<CutLog> cut_log(const MomentFiles& files, Lsn cut, const std::string& directory, uint64_t memory_bytes,
                       const std::function<void(double)>& progress);

/// Makes the symbolic link `directory`/`name`. ErrorKind::corrupt: the target is missing.
Result<void> link_into(const std::string& directory, const std::string& name, const std::string& target);

}  // namespace torc
