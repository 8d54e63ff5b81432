// Gives immutable files a second name: by a hard link, or by a copy where the file system refuses links, as
// SMB and many FUSE volumes do, and all do between two mounts. The caller makes the copies in small steps, so
// that its thread can do other work in between.
//
// A copy is written as <name>.tmp, synced and renamed. The caller syncs the directory. All calls block on the
// disk. One thread at a time.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "base/io/disk.h"

namespace torc {

class CopyQueue {
  public:
    /// `disk` must outlive this.
    explicit CopyQueue(Disk& disk) : disk_(disk) {}

    /// Makes a hard link, or after ErrorKind::refused queues a copy. That copy is made even if `from` is
    /// removed meanwhile. The errors are those of Disk::hard_link(); `exists` also if `to` is queued already.
    Result<void> link_or_queue(const std::string& from, const std::string& to);
    /// Fails with no_space if the queued copies would nearly fill the file system of `directory`.
    Result<void> check_room(const std::string& directory) const;
    bool empty() const { return sources_.empty(); }
    /// Opens a file, or its original while its copy is queued.
    Result<std::shared_ptr<File>> open(const std::string& path) const;

    /// Copies up to 1 MB of one file. An error clears the queue.
    Result<void> step();
    /// Copies all that is left.
    Result<void> finish();
    /// Gives up the queued copies, and removes the unfinished one.
    void clear();

  private:
    struct Source {
        std::shared_ptr<File> file;
        uint64_t bytes = 0;
    };
    Result<void> copy_part();

    Disk& disk_;
    std::map<std::string, Source> sources_;  // by the path of the copy
    uint64_t bytes_ = 0;                     // of sources_
    std::string target_;                     // of the unfinished copy; empty if there is none
    std::unique_ptr<File> draft_;
    uint64_t copied_bytes_ = 0;
};

/// Makes a hard link, or else a whole copy.
Result<void> link_or_copy(Disk& disk, const std::string& from, const std::string& to);

}  // namespace torc
