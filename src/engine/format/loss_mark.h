// The file `RECORDS-LOST`: the log has lost records whose keys are unknown, so older ones may show in their
// place. It is made before a new hint file or manifest hides the gap. The next start of a server reads it,
// and removes it (keyspace/cells/torn_values.h, node/leaderless/cleanup/round_file.h).
//
// Thread rule: one thread at a time for a directory. The calls wait for the disk.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/io/disk.h"
#include "base/result.h"
#include "base/types.h"

namespace torc {

inline constexpr std::string_view kLossMarkName = "RECORDS-LOST";
/// The archive's folder (archive/archive.h), and the same mark in it, which ends its chain.
inline constexpr std::string_view kArchiveName = "archive", kArchiveBreakName = "BROKEN";
/// Stands for the place of a loss if that isn't known, or if a start has dealt with it.
inline constexpr Lsn kUnplacedLoss = UINT64_MAX;

/// The lost records have LSNs above `lost_after`. An existing mark keeps its LSN if that is lower. Durable on
/// return.
Result<void> mark_loss(Disk& disk, const std::string& directory, Lsn lost_after = kUnplacedLoss);
/// Returns nothing if there is no mark, and kUnplacedLoss if it is empty or unreadable.
std::optional<Lsn> read_loss_mark(Disk& disk, const std::string& directory);

}  // namespace torc
