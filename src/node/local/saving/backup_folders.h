// Keeps the number of BGSAVE folders in <dir>/backups within `bgsave-keep`.
//
// A folder that is being read stays until its reader is done. Unless the operator has set `bgsave-keep`, so
// do the folders of releases that kept all, and those on which a server has run: both lack `backup-setup`.
//
// Thread rule: the maintenance thread. The calls may block on the disk.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/io/folder_watch.h"

namespace torc {

struct NodeCore;

class BackupFolders {
  public:
    explicit BackupFolders(NodeCore& node) : node_(node) {}

    /// Only for a node on the machine's own disk. Call it before the maintenance thread starts.
    void watch_for_readers();
    /// `path` is a complete backup. Removes the older ones.
    void note_newest(std::string path);
    /// Removes the folders whose readers are done.
    void step();

  private:
    void watch(const std::string& folder);
    void remove_old();

    NodeCore& node_;
    std::optional<FolderWatch> readers_;
    std::string newest_;
    std::optional<int64_t> next_attempt_ns_;  // while a folder that has to go is being read
};

}  // namespace torc
