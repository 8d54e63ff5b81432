// Spreads the expiry of keys and the purging of tombstones over time: a few keys every kStepMs, for as long
// as there is work. The other replicas must repeat each step at once, so the pace protects their clients too.
// A loop iteration that has taken longer is followed by a larger share.
//
// Thread rule: the worker's thread.
#pragma once

#include <algorithm>
#include <cstdint>

namespace torc {

/// The work of one step, counted in keys. It may be overdrawn.
class KeyAllowance {
  public:
    /// A command with its messages costs as much as so many of its keys.
    static constexpr int64_t kKeysPerCommand = 4;

    explicit KeyAllowance(int64_t keys) : keys_(keys) {}
    bool has_more() const { return keys_ > 0; }
    size_t left() const { return static_cast<size_t>(std::max<int64_t>(keys_, 0)); }
    void spend(size_t keys) { keys_ -= static_cast<int64_t>(keys) + kKeysPerCommand; }

  private:
    int64_t keys_;
};

class CleanupPace {
  public:
    static constexpr int64_t kStepMs = 2, kMaxMsPerStep = 8;

    /// There may be work. Times are monotonic.
    void wake(int64_t now_ms) {
        if (!is_awake()) stepped_ms_ = now_ms - kStepMs;
    }
    void rest() { stepped_ms_ = kResting; }
    bool is_awake() const { return stepped_ms_ != kResting; }
    /// The milliseconds whose work a step at this time may do; 0 if none is due. The pace must be awake.
    int64_t take_ms(int64_t now_ms) {
        const int64_t elapsed_ms = std::min(now_ms - stepped_ms_, kMaxMsPerStep);
        if (elapsed_ms < kStepMs) return 0;
        stepped_ms_ = now_ms;
        return elapsed_ms;
    }

  private:
    static constexpr int64_t kResting = INT64_MAX;
    int64_t stepped_ms_ = kResting;
};

}  // namespace torc
