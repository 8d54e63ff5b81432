// Remembers across restarts what an import or a replication has left out, for INFO and `torc doctor`.
//
//   "KEYS OTHERS", the numbers of keys and of other items; then lines that name them
//
// Any thread may make any call. All but keys() and others() wait for the disk.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace torc {

class Disk;

class LeftOutFile {
  public:
    static constexpr std::string_view kName = "import-left-out";
    /// Once the file has this many bytes, it takes no more items. The counts in memory still grow.
    static constexpr size_t kMaxBytes = 1 << 20;

    /// Call this first. A file that can't be read counts as one item.
    void open(Disk& disk, const std::string& directory);

    /// Does nothing if the file names all these items. The counts grow even if it can't be written.
    Result<void> add(uint64_t keys, uint64_t others, const std::vector<std::string>& lines);
    /// Call this when a new import replaces the data.
    Result<void> clear();
    /// Resets the counts if the operator has removed the file.
    void notice_removal();

    uint64_t keys() const { return keys_.load(); }
    uint64_t others() const { return others_.load(); }

  private:
    void forget();

    std::mutex mutex_;
    Disk* disk_ = nullptr;
    std::string directory_, path_;
    std::string lines_ = "\n";  // each line is between two line ends
    bool has_file_ = false;
    std::atomic<uint64_t> keys_{0}, others_{0};
};

}  // namespace torc
