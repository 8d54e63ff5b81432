// A disk that keeps a few small files in memory, so that a server without persistence runs in a directory
// that it can't write. All other files can only be read, even if the directory becomes writable: data
// files would be of no use without the manifest, which is in memory.
//
// Thread rule: that of Disk. Limits: a file in memory is not listed. Refused changes are ErrorKind::refused.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>

#include "base/io/forwarding_disk.h"

namespace torc {

class MemoryOverlay final : public ForwardingDisk {
  public:
    /// The files at `paths`, and the temporary files by which replace_file() writes them, start with the
    /// contents that they have on `disk`. Their changes never reach it.
    MemoryOverlay(Disk& disk, const std::set<std::string>& paths);

    Result<std::unique_ptr<File>> create(const std::string& path) override;
    Result<std::unique_ptr<File>> create_private(const std::string& path) override { return create(path); }
    Result<std::unique_ptr<File>> open(const std::string& path, bool writable) override;
    Result<void> remove(const std::string& path) override;
    Result<void> rename(const std::string& from, const std::string& to) override;
    Result<void> hard_link(const std::string& existing, const std::string& link) override;
    Result<void> make_directory(const std::string& path) override;
    bool exists(const std::string& path) override;
    /// Does nothing.
    Result<void> sync_directory(const std::string& path) override;
    /// Takes the shared lock of Disk::lock_for_looking(), which needs no write.
    Result<std::unique_ptr<DirectoryLock>> lock_directory(const std::string& path) override;

  private:
    class MemoryFile;
    struct Contents {
        std::mutex mutex;
        std::string bytes;
    };

    std::mutex mutex_;  // for the values of files_; its keys never change
    std::map<std::string, std::shared_ptr<Contents>> files_;  // null: the file doesn't exist
};

}  // namespace torc
