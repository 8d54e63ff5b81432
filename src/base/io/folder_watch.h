// Tells whether a process of this machine, such as cp, tar or rsync, is reading the files of a folder. It
// uses inotify, so it sees readers of any user, and tells hard links of one file apart by their folders.
//
// Thread rule: one thread. No call waits.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "base/io/owned_fd.h"
#include "base/time.h"

namespace torc {

class FolderWatch {
  public:
    /// A reader has no file open between two files, so it counts for this long after it has closed one.
    static constexpr int64_t kLongestPauseNs = 10'000'000'000;

    /// Files with the `ignored` names are those that the caller opens itself. The clock must outlive this.
    FolderWatch(const Clock& clock, std::set<std::string, std::less<>> ignored)
        : clock_(clock), ignored_(std::move(ignored)) {}

    /// Readers are noticed from now on, until the folder is removed. False if the system refuses that.
    bool watch(const std::string& folder) { return readers_of(folder) != nullptr; }
    bool is_being_read(const std::string& folder);
    /// Call it at least once a second, since the system's queue of events is limited and has no times.
    void poll();

  private:
    struct FolderReaders {
        std::set<std::string, std::less<>> open_files;
        std::optional<int64_t> last_seen_ns;
    };

    FolderReaders* readers_of(const std::string& folder);
    void note_event(int watch, uint32_t mask, std::string_view name);

    const Clock& clock_;
    const std::set<std::string, std::less<>> ignored_;
    OwnedFd events_;
    std::map<int, FolderReaders> folders_;  // by watch descriptor
};

}  // namespace torc
