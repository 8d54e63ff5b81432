// Tells whether a queue of bytes is long and slow, but moves. Requests behind such a queue must wait for it
// and not time out (docs/internals/busy-nodes.md).
//
// Thread rule: one thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>

namespace torc {

class QueueWatch {
  public:
    /// Call it at each timer tick, with the bytes that have ever left the queue and those that are in it.
    /// Returns true if some have left since the last call, and the rest have been waiting for `slow_ms`.
    bool is_slow(int64_t left_bytes, size_t queued_bytes, int64_t now_ms, int64_t slow_ms) {
        const bool has_moved = std::exchange(left_bytes_, left_bytes) < left_bytes;
        const bool is_slow = was_long_ && has_moved && now_ms - marked_ms_ >= slow_ms;
        if (!std::exchange(was_long_, queued_bytes >= kLongBytes) || left_bytes >= mark_) {
            mark_ = left_bytes + static_cast<int64_t>(queued_bytes);
            marked_ms_ = now_ms;
        }
        return is_slow;
    }

  private:
    static constexpr size_t kLongBytes = size_t{512} << 10;

    int64_t left_bytes_ = 0;
    int64_t mark_ = 0;  // the end of the queue at `marked_ms_`
    int64_t marked_ms_ = 0;
    bool was_long_ = false;
};

}  // namespace torc
