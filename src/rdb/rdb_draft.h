// An RDB file while it is written. It gets its real name only when it is whole and synced, so that name
// always has the old file or the new one. A draft that is never committed is removed.
//
// All calls block on the disk. One thread at a time appends; another may sync and ask for the size meanwhile.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "base/io/disk.h"
#include "rdb/rdb_writer.h"

namespace torc {

class RdbDraft {
  public:
    /// `path` is the draft's own name. The disk must outlive this.
    RdbDraft(Disk& disk, std::string path);
    ~RdbDraft();
    RdbDraft(const RdbDraft&) = delete;
    RdbDraft& operator=(const RdbDraft&) = delete;

    /// Begins with an empty file, in place of any earlier draft. It gets the owner and the permissions of the
    /// file `replaced`. If there is no such file, `readers` may read it.
    Result<void> begin(const std::string& replaced, Readers readers);
    /// Begins a file that is only read back, never committed. It is unlinked at once, so no crash leaves it
    /// behind.
    Result<void> begin_unnamed();
    bool has_begun() const { return file_ != nullptr; }
    Result<void> append(std::string_view bytes);
    /// Calls append().
    RdbWriter::Sink sink();
    Result<size_t> read_at(uint64_t offset, std::span<char> into) const {
        return file_->read_at(offset, into);
    }
    Result<void> sync();
    /// Syncs and renames the draft. The file is durable under `final_path` on success.
    Result<void> commit(const std::string& final_path);

    const std::string& path() const { return path_; }
    uint64_t bytes() const { return bytes_.load(); }
    uint64_t unsynced_bytes() const { return bytes() - synced_bytes_; }

  private:
    Disk& disk_;
    const std::string path_;
    std::unique_ptr<File> file_;  // null before begin() and after the rename
    std::atomic<uint64_t> bytes_{0};
    uint64_t synced_bytes_ = 0;
    bool is_unlinked_ = false;
};

}  // namespace torc
