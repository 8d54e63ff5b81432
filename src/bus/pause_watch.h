// Notices that the whole process has not run for a while, as after SIGSTOP or in a suspended virtual machine.
// Others may have acted in its place meanwhile, so its loops must not execute what they had read before.
//
// All loops of a node share one watch, and look at it before they use their input and at least every 100 ms.
// A pause is a gap in which no loop has looked. One loop that is busy or starved leaves no such gap, because
// the control thread runs no commands (docs/internals/busy-nodes.md).
//
// Thread rule: any thread. Times are monotonic.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>

namespace torc {

class PauseWatch {
  public:
    static constexpr int64_t kLimitNs = 800'000'000;

    struct Pause {
        int64_t ended_ns = INT64_MIN;
        int64_t length_ns = 0;
    };

    /// Returns the number of pauses so far. The first look starts the watch.
    uint64_t look(int64_t now_ns) {
        // Most looks only read, so that the loops don't compete for the cache line.
        if (now_ns - kResolutionNs >= last_ns_.load(std::memory_order_acquire)) advance(now_ns);
        return pauses_.load(std::memory_order_relaxed);
    }
    Pause latest() const {
        const std::lock_guard guard(mutex_);
        return latest_;
    }

  private:
    static constexpr int64_t kNever = INT64_MIN;
    static constexpr int64_t kResolutionNs = 1'000'000;

    void advance(int64_t now_ns) {
        const std::lock_guard guard(mutex_);
        const int64_t last_ns = last_ns_.load(std::memory_order_relaxed);
        if (now_ns <= last_ns) return;
        if (last_ns != kNever && now_ns - last_ns > kLimitNs) {
            latest_ = {now_ns, now_ns - last_ns};
            pauses_.fetch_add(1, std::memory_order_relaxed);
        }
        last_ns_.store(now_ns, std::memory_order_release);  // after the count, which it publishes
    }

    mutable std::mutex mutex_;
    Pause latest_;
    std::atomic<int64_t> last_ns_{kNever};
    std::atomic<uint64_t> pauses_{0};
};

}  // namespace torc
