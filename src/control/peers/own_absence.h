// Judges a suspicion against this node: has the node been away, so that it must catch up? A node that returns
// from a partition suspects all healthy members, and a short pause loses no write. Neither is a reason
// (docs/internals/backing.md, "Suspicion").
//
// Thread rule: the control thread. Times are monotonic.
#pragma once

#include <cstddef>
#include <cstdint>

namespace torc {

class OwnAbsence {
  public:
    /// Call it at each tick. Both counts include this node.
    void on_tick(size_t live_members, size_t members, int64_t now_ms) {
        if (2 * live_members <= members) lacked_majority_ms_ = now_ms;
        if (live_members < members || was_just_paused(now_ms)) had_cause_ms_ = now_ms;
        last_tick_ms_ = now_ms;
    }
    /// bus/pause_watch.h deals with a long pause.
    bool explains_suspicion(int64_t now_ms) const {
        return now_ms - lacked_majority_ms_ >= kRecentMs &&
               (now_ms - had_cause_ms_ < kRecentMs || was_just_paused(now_ms));
    }

  private:
    /// Gossip repeats an accusation for about this long.
    static constexpr int64_t kRecentMs = 5000;
    static constexpr int64_t kLongAgo = INT64_MIN / 2;

    bool was_just_paused(int64_t now_ms) const {
        constexpr int64_t kMinPauseMs = 150;
        return now_ms - last_tick_ms_ >= kMinPauseMs;
    }

    int64_t last_tick_ms_ = kLongAgo, lacked_majority_ms_ = kLongAgo, had_cause_ms_ = kLongAgo;
};

}  // namespace torc
