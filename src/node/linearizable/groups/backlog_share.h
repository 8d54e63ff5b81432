// Divides the memory for backlogs among the groups. Busy groups may use what idle ones don't need, so all
// have one limit, which follows their total from tick to tick.
//
// Thread rule: one thread at a time.
#pragma once

#include <algorithm>
#include <cstddef>

namespace torc {

class BacklogShare {
  public:
    /// The limit of each group's backlog.
    size_t bytes() const { return share_; }

    /// Call this for each group once per tick, and then end_tick().
    void add(size_t backlog_bytes) {
        total_ += backlog_bytes;
        largest_ = std::max(largest_, backlog_bytes);
    }
    /// All backlogs together get 64 MB, or a sixteenth of `maxmemory` (0: none) if that is less.
    void end_tick(size_t maxmemory_bytes) {
        const size_t budget =
            maxmemory_bytes == 0 ? kMaxBytes : std::clamp(maxmemory_bytes / 16, kMinBytes, kMaxBytes);
        const size_t wanted = total_ > budget ? largest_ * budget / total_ : share_ + share_ / 8;
        share_ = std::clamp(wanted, kMinShareBytes, budget);
        total_ = largest_ = 0;
    }

  private:
    static constexpr size_t kMaxBytes = size_t{64} << 20, kMinBytes = size_t{256} << 10;
    static constexpr size_t kMinShareBytes = 1024;

    size_t share_ = kMaxBytes;
    size_t total_ = 0, largest_ = 0;
};

}  // namespace torc
