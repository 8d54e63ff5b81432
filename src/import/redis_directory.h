// Chooses the files that a first start loads from Redis' directory. They are those that Redis would load with
// the same configuration, with these exceptions:
//
//   - Where Redis would start empty because only the other kind of file exists, those files are chosen.
//   - Where Redis would silently pass over files that may hold the current data, the choice fails.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/result.h"

namespace torc {

/// The directives of the same names.
struct RedisDirectory {
    std::string dir, dbfilename, appenddirname, appendfilename;
    std::optional<bool> appendonly;  // empty if it isn't set, which means `no` to Redis but `yes` to Torc
};

struct ChosenFiles {
    std::vector<std::string> paths;  // in the order of loading; empty if there is no data
    bool is_snapshot = false;        // the one path is that of `dbfilename`
    std::string warning = {};        // names the files that exist too, but aren't loaded
};

/// Only reads. An error names the file and the remedy.
Result<ChosenFiles> choose_redis_files(const RedisDirectory& directory);

}  // namespace torc
