// Finds the files that redis-server has left in the data directory. A node without data of its own imports
// them once (import/redis_import.h). Any other node warns about them.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/io/disk.h"

namespace torc {

class Config;

/// This file exists from before the first start creates any data until the import has succeeded.
inline constexpr std::string_view kImportMarkName = "IMPORTING";

/// This file exists while a primary's snapshot replaces the node's data.
inline constexpr std::string_view kReplacementMarkName = "REPLACING";

/// Paths of the snapshot and of the append-only files, by the names that the configuration has for them.
std::vector<std::string> redis_files(Disk& disk, const Config& config);

/// As redis_files(), without a snapshot that this node has written itself.
std::vector<std::string> foreign_redis_files(Disk& disk, const Config& config);

/// Only the append-only files: a directory with a manifest, or a single file of commands.
std::vector<std::string> redis_append_only_files(Disk& disk, const Config& config);

enum class RedisImportNeed : uint8_t {
    none,
    due,               // the import replaces whatever an earlier attempt has left
    left_to_operator,  // a new cluster node has found Redis' files
};

/// Decides whether this start imports, and if so creates the mark. Call this before the store is opened: a
/// start that fails afterwards, for whatever reason, must not make the directory look like one with own data.
Result<RedisImportNeed> prepare_import(Disk& disk, const Config& config);

/// Returns the warning for a server that doesn't import these files. It is empty if there are none.
std::string about_redis_files(const std::vector<std::string>& paths, bool on_cluster);

}  // namespace torc
