// Checks the files of a backup against its catalog. Writes nothing and takes no lock.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/io/disk.h"
#include "tools/backup/backup_files.h"
#include "tools/backup/catalog.h"

namespace torc {

struct BackupFindings {
    uint64_t files = 0, bytes = 0;      // that the catalog names, each once
    std::vector<std::string> problems;  // one sentence for each bad file, which begins with its path
    /// The catalog without the times that need a missing or changed file.
    Catalog intact;
};

BackupFindings check_backup(
    Disk& disk, const std::string& directory, const Catalog& catalog, CheckDepth depth,
    const std::function<void(uint64_t done_bytes, uint64_t total_bytes)>& on_progress);

}  // namespace torc
