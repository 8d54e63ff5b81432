// A private folder for the files of one restore, which is removed afterwards.
#pragma once

#include <memory>
#include <string>

#include "base/io/disk.h"
#include "base/result.h"

namespace torc {

class ScratchDirectory {
  public:
    /// Makes `parent`/torc-restore-XXXXXX. Also removes such folders that this user's killed restores have
    /// left.
    static Result<std::unique_ptr<ScratchDirectory>> make(const std::string& parent);
    ~ScratchDirectory();
    ScratchDirectory(const ScratchDirectory&) = delete;
    ScratchDirectory& operator=(const ScratchDirectory&) = delete;

    const std::string& path() const { return path_; }

  private:
    explicit ScratchDirectory(std::string path) : path_(std::move(path)) {}

    std::string path_;
    std::unique_ptr<DirectoryLock> lock_;
};

/// The disk for a restore's working files. Nothing is synced, since they are useless after a crash.
/// Thread-safe, as posix_disk().
Disk& scratch_disk();

}  // namespace torc
