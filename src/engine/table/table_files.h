// The state that all tables of one data directory share: the count of their memory, and the list of files
// that wait to be removed.
//
// Thread-safe. It must outlive its tables, cursors and writers.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <mutex>
#include <string>
#include <vector>

#include "base/io/disk.h"
#include "base/result.h"
#include "engine/table/table_format.h"

namespace torc {

struct TableFileStats {
    uint64_t memory_bytes = 0;   // footers, indexes and filters
    uint64_t block_reads = 0;    // by point lookups, since the start
    uint64_t useless_reads = 0;  // of those: the filter let an absent key pass
};

class TableFiles {
  public:
    struct Options {
        std::string directory;
        uint64_t directory_id = 0;
        uint64_t hash_seed = 0;  // of KeyRef::hash
        /// Called from any thread with each change of TableFileStats::memory_bytes. May be empty.
        std::function<void(int64_t)> count_bytes = {};
    };

    TableFiles(Disk& disk, Options options) : disk_(disk), options_(std::move(options)) {}

    Disk& disk() const { return disk_; }
    uint64_t hash_seed() const { return options_.hash_seed; }
    std::string path_of(uint64_t id) const;
    TableIdentity identity(uint64_t id) const { return {id, options_.directory_id, options_.hash_seed}; }
    /// Ties a file's checksums to its name and directory, so that a foreign file is never believed.
    uint64_t checksum_seed(uint64_t id) const;

    /// Removes the files of tables that were retired (Table::retire()) and are no longer used. Blocks on the
    /// disk. Returns how many it removed; a file that can't be removed is tried again by the next call.
    size_t remove_retired();
    /// remove_retired() spares the files with lower ids, until the next call.
    void keep_below(uint64_t id) { kept_below_ = id; }
    TableFileStats stats() const;

  private:
    friend class Table;

    void retire(uint64_t id);
    void count_bytes(int64_t change);

    Disk& disk_;
    const Options options_;
    std::mutex mutex_;  // guards retired_
    std::vector<uint64_t> retired_;
    std::atomic<uint64_t> kept_below_{0};
    std::atomic<int64_t> memory_bytes_{0};
    std::atomic<uint64_t> block_reads_{0}, useless_reads_{0};
};

}  // namespace torc
