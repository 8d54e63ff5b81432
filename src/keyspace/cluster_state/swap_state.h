// The progress of database swaps, which the control thread shares with the other threads
// (docs/internals/databases.md).
//
// Thread-safe.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <mutex>
#include <utility>

#include "cluster/ring/ring.h"

namespace torc {

class SwapState {
  public:
    struct Adopted {
        int64_t at_ms = 0;  // cluster time
        RingState ring;
    };

    /// While the members are finishing the commands that they began before a swap: the swap's epoch. Else 0.
    std::atomic<uint64_t> draining_epoch{0};

    /// Keeps a ring that has changed the names of cells for the retained log, whose thread may be busy for a
    /// while. Beyond kMaxAdopted the oldest is dropped.
    void note_adopted(int64_t at_ms, const RingState& ring) {
        const std::lock_guard guard(mutex_);
        adopted_.push_back({at_ms, ring});
        if (adopted_.size() > kMaxAdopted) adopted_.pop_front();
    }
    std::deque<Adopted> take_adopted() {
        const std::lock_guard guard(mutex_);
        return std::exchange(adopted_, {});
    }

  private:
    static constexpr size_t kMaxAdopted = 256;

    std::mutex mutex_;
    std::deque<Adopted> adopted_;
};

}  // namespace torc
