// The disk as the engine sees it. Everything the engine does to storage goes through these two classes, so
// that the simulator can tear, lose, fail and slow down any of it. disk_posix.cc is the only place that calls
// fsync.
//
// Paths are plain strings. Errors name the path. All calls may block: never call them under a shard lock, nor
// on an I/O thread except File::write_at of the log's group commit.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace torc {

/// One open file. The reads and sync are safe from any thread at any time; the rest by one thread at a time.
class File {
  public:
    virtual ~File() = default;
    /// Writes all pieces one after another from `offset`. After an error nothing is known about the bytes
    /// from `offset` on, and the same call may be tried again.
    virtual Result<void> write_at(uint64_t offset, std::span<const std::string_view> pieces) = 0;
    /// Fills `into`; a short count means the file ended.
    virtual Result<size_t> read_at(uint64_t offset, std::span<char> into) const = 0;
    /// As read_at, but never waits for the device, so any thread may call it. False unless all of `into` could
    /// be filled from the page cache.
    virtual bool try_read_at(uint64_t /*offset*/, std::span<char> /*into*/) const { return false; }
    /// A hint that these bytes will be read soon.
    virtual void will_read(uint64_t /*offset*/, uint64_t /*bytes*/) const {}
    /// A hint that these bytes needn't stay in the page cache. Those that the device doesn't have yet begin to be
    /// written instead, which spares a later sync() the burst.
    virtual void will_not_read(uint64_t /*offset*/, uint64_t /*bytes*/) const {}
    /// fdatasync: all bytes written before the call are durable when it succeeds.
    virtual Result<void> sync() = 0;
    virtual Result<void> truncate(uint64_t size) = 0;
    /// The file gets this size at least, and the device has room set aside for all of it. no_space when it
    /// hasn't; the file may have grown all the same.
    virtual Result<void> allocate(uint64_t size) = 0;
    virtual Result<uint64_t> size() const = 0;
};

/// Held while this process owns a data directory; released by the destructor.
class DirectoryLock {
  public:
    virtual ~DirectoryLock() = default;
};

/// The users that may read a file.
enum class Readers : uint8_t { all, owner };

class Disk {
  public:
    virtual ~Disk() = default;
    /// Creates an empty file; ErrorKind::exists when there is one.
    virtual Result<std::unique_ptr<File>> create(const std::string& path) = 0;
    /// For a file with secrets: on a disk that has permissions, only its owner may read it.
    virtual Result<std::unique_ptr<File>> create_private(const std::string& path) { return create(path); }
    virtual Result<std::unique_ptr<File>> open(const std::string& path, bool writable) = 0;
    /// A file, or an empty directory.
    virtual Result<void> remove(const std::string& path) = 0;
    /// Atomic replacement; durable after sync_directory.
    virtual Result<void> rename(const std::string& from, const std::string& to) = 0;
    virtual Result<void> hard_link(const std::string& existing, const std::string& link) = 0;
    virtual Result<std::vector<std::string>> list(const std::string& directory) = 0;
    /// Creates the directory and its parents, durably; fine if it is there.
    virtual Result<void> make_directory(const std::string& path) = 0;
    virtual Result<void> sync_directory(const std::string& path) = 0;
    virtual bool exists(const std::string& path) = 0;
    /// ErrorKind::busy when another process holds it.
    virtual Result<std::unique_ptr<DirectoryLock>> lock_directory(const std::string& path) = 0;
    /// For who only looks: writes nothing, so a read-only file system will do. Keeps servers away, but not
    /// others who look. ErrorKind::busy when a server runs there.
    virtual Result<std::unique_ptr<DirectoryLock>> lock_for_looking(const std::string& path) = 0;
    virtual Result<uint64_t> free_bytes(const std::string& directory) = 0;
    /// Names the present run of the operating system: while it is unchanged, bytes handed to write() are
    /// still in the page cache after a crash of the process. Empty: unknown, and then nothing of the kind may
    /// be assumed (is_same_boot()).
    virtual std::string boot_id() = 0;
};

/// The real thing.
Disk& posix_disk();

/// Whether what was written under one boot_id() is still in the page cache under the other.
inline bool is_same_boot(std::string_view then, std::string_view now) {
    return !now.empty() && then == now;
}

/// Reads a whole small file.
Result<std::string> read_file(Disk& disk, const std::string& path);
/// Creates an empty file, after removing one that has the name.
Result<std::unique_ptr<File>> create_anew(Disk& disk, const std::string& path,
                                          Readers readers = Readers::all);
/// Writes `bytes` to path + ".tmp", syncs, renames over path, syncs the directory.
Result<void> replace_file(Disk& disk, const std::string& path, std::string_view bytes,
                          Readers readers = Readers::all);

}  // namespace torc
