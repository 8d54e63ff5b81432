// Exports the data directory of a stopped server as an RDB file. It needs memory only for the index.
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

/// Like a server's start, this may seal the log's last segment and give up torn values. It changes no other
/// key. `progress` gets 0 to 1. Fails with `busy` if a server uses the directory, and with `refused` if it is
/// a cluster node's.
Result<DirectoryExport> export_directory(Disk& disk, const std::string& directory, RdbWriter& out,
                                         const std::function<void(double)>& progress);

}  // namespace torc
