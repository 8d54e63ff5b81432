// The tables' part of `torc check --repair`.
//
// A damaged table is replaced by one with all entries that can be read, and without marks of damage: the lost
// keys are then absent. The new table keeps the watermark, even if it is empty, so the log's older records of
// those keys stay dead.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/check/directory_files.h"

namespace torc {

struct RepairedTable {
    ManifestTable listed;
    std::vector<std::string> lines;
    std::vector<std::pair<SpaceId, std::string>> lost_keys;  // only their values were damaged
    uint64_t kept_entries = 0;
    uint64_t unnamed_losses = 0;  // entries of damaged blocks, as far as the footer tells
    bool has_lost_entries = false;
};

/// Writes and syncs the table `new_id`. The old file stays.
Result<RepairedTable> repair_table(Disk& disk, const DirectoryFiles& files, const DirectoryTable& table,
                                   uint64_t new_id);

/// The key of a lost log record, if a table has an older value of it that would show in its place.
Result<std::optional<std::string>> older_key_in_table(Disk& disk, const DirectoryFiles& files,
                                                      const format::HintEntry& lost);

}  // namespace torc
