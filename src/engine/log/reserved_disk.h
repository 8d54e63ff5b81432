// A disk that reserves space in the file RESERVE, because deletions and compaction write before they free
// anything. An operation that finds the disk full releases half of the reserve and is retried, until it
// succeeds or nothing is left. The program that has filled the disk may take whatever is released. SpaceGuard
// stops writers meanwhile, and refills the reserve when there is room.
//
// It also keeps some empty files, RESERVE-<n>, for a file system that runs out of inodes. One is removed each
// time that a file can't be created in the directory itself. Backups, which are in folders, get none.
//
// All that the engine does in its directory goes through this one. Thread-safe as any Disk.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>

#include "base/io/forwarding_disk.h"
#include "base/result.h"

namespace torc {

inline constexpr std::string_view kReserveName = "RESERVE";

class ReservedDisk final : public ForwardingDisk {
  public:
    static constexpr unsigned kSpareInodes = 16;

    /// `disk` must outlive this. A reserve that an earlier run left is taken over.
    ReservedDisk(Disk& disk, const std::string& directory);

    /// Makes the reserve `bytes` large, or smaller when there isn't so much room. One thread at a time.
    Result<void> reserve(uint64_t bytes);
    enum class Part : uint8_t { half, all };
    /// False when there was nothing to give back. A small rest is released whole.
    bool release(Part part = Part::all);
    uint64_t reserved_bytes() const { return reserved_bytes_.load(std::memory_order_relaxed); }
    /// Creates the missing empty files, or as many as possible.
    Result<void> reserve_inodes();
    unsigned spare_inodes() const { return spare_inodes_.load(std::memory_order_relaxed); }
    /// Changes each time that space or an inode is released.
    uint64_t releases() const { return releases_.load(std::memory_order_acquire); }

    Result<std::unique_ptr<File>> create(const std::string& path) override;
    Result<std::unique_ptr<File>> open(const std::string& path, bool writable) override;
    Result<void> rename(const std::string& from, const std::string& to) override;
    Result<void> hard_link(const std::string& existing, const std::string& link) override;
    Result<void> make_directory(const std::string& path) override;

  private:
    class ReservedFile;

    /// Retries the operation if it found the disk full and some of the reserve was released since it began.
    template <class Operation>
    auto with_reserve(Operation operation) {
        // The bound holds even if another thread keeps refilling the reserve.
        for (int retries_left = 16;; --retries_left) {
            const uint64_t before = releases_.load(std::memory_order_acquire);
            auto result = operation();
            if (result || result.error().kind != ErrorKind::no_space || retries_left == 0) return result;
            if (!release(Part::half) && releases_.load(std::memory_order_acquire) == before) return result;
        }
    }

    std::string spare_path(unsigned number) const;
    /// Removes an empty file if that is needed. Needs mutex_.
    Result<std::unique_ptr<File>> create_with_spare(const std::string& path);

    const std::string directory_;
    const std::string path_;
    std::mutex mutex_;  // around making and removing the reserve
    std::atomic<uint64_t> reserved_bytes_{0};
    std::atomic<unsigned> spare_inodes_{0};  // those with lower numbers exist
    std::atomic<uint64_t> releases_{0};
};

}  // namespace torc
