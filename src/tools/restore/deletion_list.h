// Lists the flushes and mass deletions in the logs of a backup.
//
// A single server logs a flush as such. A cluster logs a mark (keyspace/cells/flush_mark.h) and then deletes
// key by key, so its flush is followed by a mass deletion. The log doesn't say why a key was deleted, so mass
// expiry and eviction show too.
//
// Reads all logs side by side, and blocks on the disk. Any thread.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/result.h"
#include "tools/backup/catalog.h"

namespace torc {

struct ListedDeletion {
    Lsn before = 0;  // the last moment before it
    int64_t at_ms = 0;
    std::string description;
};

struct DeletionQuery {
    int64_t since_ms = 0;
    uint64_t min_keys = 100;  // of a mass deletion
};

/// True if the time can be restored, but without the log of one of the cluster's members.
bool lacks_a_log(const Catalog& catalog, int64_t time_ms);

/// Returns them by time. `progress`: 0 to 1. ErrorKind::corrupt names a damaged file.
Result<std::vector<ListedDeletion>> list_deletions(const std::string& directory, const Catalog& catalog,
                                                   const DeletionQuery& query,
                                                   const std::function<void(double)>& progress);

}  // namespace torc
