// Makes a data directory that shows a node as it was at one moment.
//
// The directory has symbolic links to the backup's files, which stay unchanged and may be on read-only media.
// Its manifest lists the base and the log as sealed segments, the last one only up to the cut. Each gets
// a hint file, so that recovery need not hold its records in memory. Those files take 48 bytes per record.
//
// Blocks on the disk; any thread.
#pragma once

#include <functional>
#include <string>

#include "backup/moments.h"
#include "base/result.h"

namespace torc {

/// Keeps every frame whose last LSN is at most `cut`, and nothing of the others. `directory` must not exist.
/// `progress`: 0 to 1. Returns the LSN of the last change that is kept, or 0. ErrorKind::refused: the base
/// has later changes. ErrorKind::corrupt names the damaged file.
Result<Lsn> cut_log(const MomentFiles& files, Lsn cut, const std::string& directory,
                    const std::function<void(double)>& progress);

}  // namespace torc
