// Data that redis-server left in our directory: read once, when there are none of our own
// (import/redis_import.h), and else not passed by in silence.
#pragma once

#include <string>
#include <vector>

#include "base/io/disk.h"

namespace torc {

class Config;

/// There while such data is being read: what has come of it so far is half of it.
inline constexpr std::string_view kImportMarkName = "IMPORTING";

/// Likewise, while a followed server's data take the place of ours.
inline constexpr std::string_view kReplacementMarkName = "REPLACING";

/// Paths of the snapshot and of the append-only files, by the names that the configuration has for them.
std::vector<std::string> redis_files(Disk& disk, const Config& config);

/// The same without a snapshot that this node has written itself.
std::vector<std::string> foreign_redis_files(Disk& disk, const Config& config);

/// Only the append-only files: a directory with a manifest, or a single file of commands.
std::vector<std::string> redis_append_only_files(Disk& disk, const Config& config);

/// The one that redis-server would read; empty when there's none.
std::string redis_data(Disk& disk, const Config& config);

/// What to tell who starts a server that doesn't read them; empty when there are none.
std::string about_redis_files(const std::vector<std::string>& paths, bool on_cluster);

}  // namespace torc
