// Keeps the process' resident set near the memory that it has in use, by defragmenting and by giving free
// pages back to the kernel. Both cost CPU, and the second splits huge pages. So the limit acts at once only
// when the resident set nears its bound of 1.25 x maxmemory + 30 MB, and otherwise after waste has lasted for
// seconds.
//
// Thread rule: one thread calls step().
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <utility>

#include "base/memory/allocator.h"
#include "base/time.h"

namespace torc {

class ResidentLimit {
  public:
    struct Process {
        std::function<uint64_t()> resident_bytes;
        std::function<AllocatorUse()> allocator_use;
        std::function<void(uint64_t goal_bytes)> release_down_to;
        /// Does a millisecond or so of a pass over all data. Returns false when the pass has ended.
        std::function<bool()> defragment_step;
    };

    ResidentLimit(Process process, const Clock& clock) : process_(std::move(process)), clock_(clock) {}

    /// Returns the microseconds to wait before the next step. `maxmemory_bytes`: 0 for no limit.
    int64_t step(uint64_t maxmemory_bytes);

  private:
    int64_t now_us() const { return clock_.monotonic_ns() / 1000; }
    bool is_worth_a_pass(const AllocatorUse& use) const;
    int64_t continue_pass(bool is_urgent);
    void release(uint64_t goal_bytes, int64_t rest_factor);

    const Process process_;
    const Clock& clock_;
    std::optional<int64_t> wasteful_since_us_;
    int64_t released_us_ = 0, release_work_us_ = 0;
    bool is_in_pass_ = false;
    int64_t pass_began_us_ = 0, pass_ended_us_ = 0;
    uint64_t min_gaps_bytes_ = 0;  // since the last pass ended
};

}  // namespace torc
