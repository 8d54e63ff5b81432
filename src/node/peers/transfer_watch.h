// Tells from a link's counts whether it is moving large frames, and since when. Times are monotonic.
//
// Thread rule: the worker's thread.
#pragma once

#include <cstdint>
#include <utility>

#include "bus/bus.h"
#include "keyspace/cluster_state/loop_activity.h"

namespace torc {

class TransferWatch {
  public:
    /// Call it at each timer tick. It reports progress to `activity`.
    void look(const TransferCounts& counts, int64_t now_ms, LoopActivity& activity) {
        if (counts.pieces == seen_.pieces) return;
        const TransferCounts before = std::exchange(seen_, counts);
        const bool was_idle = std::exchange(has_run_ended_, counts.runs != before.runs);
        if (was_idle) run_since_ms_ = now_ms;
        if (was_idle || counts.frames != before.frames) frame_since_ms_ = now_ms;
        moving_until_ms_ = now_ms + kMovingMs;
        activity.note_transfer(now_ms - run_since_ms_, now_ms - frame_since_ms_);
    }
    bool is_moving(int64_t now_ms) const { return now_ms < moving_until_ms_; }

  private:
    static constexpr int64_t kMovingMs = 1000;

    TransferCounts seen_;
    bool has_run_ended_ = true;
    int64_t run_since_ms_ = 0, frame_since_ms_ = 0, moving_until_ms_ = INT64_MIN;
};

}  // namespace torc
