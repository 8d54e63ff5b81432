// A disk on which any number of files can be open with a bounded number of descriptors, like PostgreSQL's
// virtual file descriptors. Above the limit it closes the least recently used file, and the next call on that
// file opens it again by its path. Below the limit nothing is closed.
//
// - A file with unsynced writes is closed last, and synced first, because the kernel may forget a write error
//   of a file that nobody has open. The file's next sync() reports such an error.
// - A file that is removed or renamed through this disk stays readable, and keeps its descriptor. Once such
//   files fill the limit, reads of further ones fail with ErrorKind::refused.
// - If another program removes a closed file, reads of it fail with ErrorKind::not_found.
// - The files of create_private() are never closed, since their owner may change their permissions.
//
// Thread-safe as any Disk. It must outlive its files.
#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "base/io/forwarding_disk.h"

namespace torc {

class FileCache final : public ForwardingDisk {
  public:
    using ForwardingDisk::ForwardingDisk;

    /// The number of descriptors that stay open between calls. Each running call may hold one more. There is
    /// no limit at first.
    void set_limit(size_t descriptors);

    Result<std::unique_ptr<File>> create(const std::string& path) override;
    Result<std::unique_ptr<File>> open(const std::string& path, bool writable) override;
    Result<void> remove(const std::string& path) override;
    Result<void> rename(const std::string& from, const std::string& to) override;
    Result<std::vector<std::string>> list(const std::string& directory) override;
    Result<void> sync_directory(const std::string& path) override;

  private:
    struct Entry;
    class CachedFile;
    using Entries = std::list<std::shared_ptr<Entry>>;

    Result<std::unique_ptr<File>> add(Result<std::unique_ptr<File>> file, const std::string& path,
                                      bool writable);
    void forget(const std::shared_ptr<Entry>& entry);
    /// Null if the file is closed. Never blocks on the disk.
    std::shared_ptr<File> if_open(Entry& entry);
    Result<std::shared_ptr<File>> reopened(const std::shared_ptr<Entry>& entry);
    /// Needs the entry's sync_mutex.
    Result<void> sync(Entry& entry, File& file);
    /// Makes the open files of that path independent of it.
    Result<void> pin(const std::string& path);
    void close_above(size_t descriptors);
    /// Repeats a call that may have failed for lack of descriptors, after closing half of the files.
    template <class Call>
    auto with_descriptor(Call call);

    std::mutex mutex_;  // guards the following and the entries; never held during I/O
    size_t limit_ = SIZE_MAX;
    size_t pinned_ = 0;                                           // open files that aren't in closable_
    Entries closable_;                                            // the most recently used first
    std::multimap<std::string, std::shared_ptr<Entry>> by_path_;  // without the pinned files
};

/// The cache behind posix_disk().
FileCache& posix_file_cache();

/// Raises the process' soft limit on open files to the hard one, or to about a million, and returns it.
size_t raise_open_file_limit();

}  // namespace torc
