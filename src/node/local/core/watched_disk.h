// The disk of the store. It notes each read that fails, whichever part of the node has made it. A probe
// repeats the last of them, to tell a passing error from a lasting one and to find out when the disk works
// again.
//
// Thread rule: any thread.
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <set>
#include <utility>

#include "base/io/disk.h"
#include "base/time.h"

namespace torc {

class WatchedDisk final : public Disk {
  public:
    enum class Reads : uint8_t {
        work,
        one_failed,  // no probe has repeated it yet
        some_fail,   // as on a bad sector
        many_fail,
    };

    /// Both must outlive this.
    WatchedDisk(Disk& disk, const Clock& clock) : disk_(disk), clock_(clock) {}

    Reads reads() const { return reads_.load(); }
    /// True if a probe is due. The caller must then call probe(), which blocks.
    bool begin_probe();
    void probe();

    Result<std::unique_ptr<File>> create(const std::string& path) override {
        return watch(disk_.create(path));
    }
    Result<std::unique_ptr<File>> create_private(const std::string& path) override {
        return watch(disk_.create_private(path));
    }
    Result<std::unique_ptr<File>> open(const std::string& path, bool writable) override {
        return watch(disk_.open(path, writable));
    }
    Result<void> remove(const std::string& path) override { return disk_.remove(path); }
    Result<void> rename(const std::string& from, const std::string& to) override {
        return disk_.rename(from, to);
    }
    Result<void> hard_link(const std::string& existing, const std::string& link) override {
        return disk_.hard_link(existing, link);
    }
    Result<std::vector<std::string>> list(const std::string& directory) override {
        return disk_.list(directory);
    }
    Result<void> make_directory(const std::string& path) override { return disk_.make_directory(path); }
    Result<void> sync_directory(const std::string& path) override { return disk_.sync_directory(path); }
    bool exists(const std::string& path) override { return disk_.exists(path); }
    Result<std::unique_ptr<DirectoryLock>> lock_directory(const std::string& path) override {
        return disk_.lock_directory(path);
    }
    Result<std::unique_ptr<DirectoryLock>> lock_for_looking(const std::string& path) override {
        return disk_.lock_for_looking(path);
    }
    Result<uint64_t> free_bytes(const std::string& directory) override { return disk_.free_bytes(directory); }
    std::string boot_id() override { return disk_.boot_id(); }

  private:
    class WatchedFile;
    struct FailedRead {
        std::shared_ptr<const File> file;
        uint64_t offset = 0;
        size_t bytes = 0;
        int64_t at_ns = 0;

        bool fails_again() const;
    };

    Result<std::unique_ptr<File>> watch(Result<std::unique_ptr<File>> file);
    void note(FailedRead read);

    Disk& disk_;
    const Clock& clock_;
    std::atomic<Reads> reads_{Reads::work};
    std::mutex mutex_;  // guards the rest
    FailedRead last_;
    std::set<std::pair<std::shared_ptr<const File>, uint64_t>> failed_blocks_;
    int64_t next_probe_ns_ = 0;  // INT64_MAX while one is running
};

}  // namespace torc
