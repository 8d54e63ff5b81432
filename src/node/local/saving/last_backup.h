// The file `last-backup`: when `torc backup` last copied this node, and the last gap that it left in its
// history.
//
// Thread rule: any thread after open(). Only times() doesn't wait for the disk.
#pragma once

#include <cstdint>
#include <mutex>
#include <optional>
#include <string>

#include "base/io/disk.h"
#include "base/time.h"
#include "commands/backup_access.h"

namespace torc {

class LastBackup {
  public:
    /// Each is 0 if there was no such event.
    struct Times {
        int64_t done_ms = 0, gap_found_ms = 0;
        BackupAccess::Gap gap;
    };

    /// The references must outlive this.
    LastBackup(Disk& disk, const Clock& clock) : disk_(disk), clock_(clock) {}

    /// A missing or damaged file counts as no backup.
    void open(const std::string& directory);
    /// A backup has just ended. Without a gap, the last one stays noted. A disk error is only logged.
    void note(const std::optional<BackupAccess::Gap>& gap);
    Times times() const;

  private:
    Disk& disk_;
    const Clock& clock_;
    std::string path_;
    std::mutex file_mutex_;     // several backups may end at once
    mutable std::mutex mutex_;  // for times_; never held during I/O
    Times times_;
};

}  // namespace torc
