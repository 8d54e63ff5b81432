// The RDB file in the data directory (`dbfilename`). Backup scripts copy it after a save, so each save either
// replaces it by a current one or renames it to NAME.stale. A file that Torc didn't write is never
// overwritten: it gets that name first. The small file `rdb-written` identifies the last one that Torc wrote.
//
// All functions may block on the disk. One thread at a time may call those that change files.
#pragma once

#include <string>

#include "base/io/disk.h"

namespace torc {

class Config;
class RdbDraft;

std::string rdb_path(const Config& config);

/// Follows `rdb-on-save`. It is false on a cluster node, which has only a part of the keys.
bool saves_write_rdb(Disk& disk, const Config& config);

/// There is a file of that name, and it is an RDB file.
bool has_rdb(Disk& disk, const Config& config);

/// The file is the one that this node's last save wrote.
bool is_own_rdb(Disk& disk, const Config& config);

/// Puts the complete and synced file `draft` in its place. refused: `dbfilename` is a path, or names a file
/// that is no RDB file.
Result<void> install_rdb(Disk& disk, const Config& config, RdbDraft& draft);

/// For a save that writes none: renames the RDB file, if there is one.
Result<void> retire_rdb(Disk& disk, const Config& config);

/// Renames a file or directory to PATH.stale, or PATH.stale.2 and so on, and logs it with `why`.
Result<void> rename_to_stale(Disk& disk, const Config& config, const std::string& path, std::string_view why);

}  // namespace torc
