// The file `RECORDS-LOST`: the log has lost records whose keys are unknown, so older ones may show in their
// place. It is made before a new hint file or manifest hides the gap. The engine never reads it; a cluster's
// node does, and removes it (node/leaderless/cleanup/round_file.h).
#pragma once

#include <string>
#include <string_view>

#include "base/io/disk.h"
#include "base/result.h"

namespace torc {

inline constexpr std::string_view kLossMarkName = "RECORDS-LOST";
/// The archive's folder (archive/archive.h), and the same mark in it, which ends its chain.
inline constexpr std::string_view kArchiveName = "archive", kArchiveBreakName = "BROKEN";

/// Durable on return.
inline Result<void> mark_loss(Disk& disk, const std::string& directory) {
    if (const std::string archive = directory + "/" + std::string(kArchiveName); disk.exists(archive)) {
        if (auto marked = replace_file(disk, archive + "/" + std::string(kArchiveBreakName), ""); !marked)
            return marked;
    }
    return replace_file(disk, directory + "/" + std::string(kLossMarkName), "");
}

}  // namespace torc
