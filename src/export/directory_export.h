// A data directory that no server runs on, written as an RDB file. Needs memory for the index, not for the
// values.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "base/io/disk.h"
#include "base/result.h"
#include "rdb/rdb_writer.h"

namespace torc {

struct DirectoryExport {
    uint64_t keys = 0, functions = 0;
    uint64_t unreadable = 0;  // keys that are damaged, and left out
};

/// As a server's start does, it may end the log's last segment; no key changes. `progress`: 0 to 1. busy: a
/// server runs there. refused: it's of a cluster's node, whose keys are shared out.
Result<DirectoryExport> export_directory(Disk& disk, const std::string& directory, RdbWriter& out,
                                         const std::function<void(double)>& progress);

}  // namespace torc
