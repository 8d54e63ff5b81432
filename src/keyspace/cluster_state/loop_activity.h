// Lets the control thread see that an I/O thread is stuck in one loop iteration. It counts the control
// thread's looks and not time, so a pause of the whole process makes no thread seem busy.
//
// Thread rule: any thread, but each counter has one writer.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <vector>

namespace torc {

class LoopActivity {
  public:
    class alignas(64) Counter {
      public:
        void count_iteration() { count_.store(read() + 1, std::memory_order_relaxed); }
        /// True once after the loop was seen to spend over 100 ms in one iteration. Its cached time is old
        /// then.
        bool take_overdue() {
            return is_overdue_.load(std::memory_order_relaxed) && is_overdue_.exchange(false);
        }

      private:
        friend class LoopActivity;
        uint64_t read() const { return count_.load(std::memory_order_relaxed); }

        std::atomic<uint64_t> count_{0};
        std::atomic<bool> is_overdue_{false};
    };

    /// The loop is watched for as long as the result lives.
    std::shared_ptr<Counter> add_loop();
    /// For work on another thread that commands wait for. It counts as one iteration that lasts as long as
    /// the result lives.
    std::shared_ptr<void> add_task() { return add_loop(); }
    /// Every 25 ms. Returns for how many calls in a row the least active loop has begun no iteration.
    unsigned look();

    /// A loop reports that it is working through forwarded commands that are getting near their deadlines.
    void note_backlog() { has_backlog_.store(true, std::memory_order_relaxed); }
    /// True if a loop has done so since the last call.
    bool take_backlog() { return has_backlog_.exchange(false, std::memory_order_relaxed); }

    /// Reports that forwarded commands wait long for other nodes: for a transaction's lock, or to be relayed.
    void note_waiting_forwards() { has_waiting_forwards_.store(true, std::memory_order_relaxed); }
    /// True if a loop has done so since the last call.
    bool take_waiting_forwards() { return has_waiting_forwards_.exchange(false, std::memory_order_relaxed); }

    /// A loop reports that a large frame or entry has moved on. It has been on its way for `own_ms`, and
    /// together with those before it for `run_ms`. A slow run counts as a backlog.
    void note_transfer(int64_t run_ms, int64_t own_ms);
    /// True if one that has been on its way for seconds has moved on since the last call.
    bool take_long_transfer() { return has_long_transfer_.exchange(false, std::memory_order_relaxed); }

  private:
    struct Loop {
        std::weak_ptr<Counter> counter;
        uint64_t last_count = 0;
        unsigned looks_unchanged = 0;
    };

    std::atomic<bool> has_backlog_{false}, has_waiting_forwards_{false}, has_long_transfer_{false};
    std::mutex mutex_;
    std::vector<Loop> loops_;
};

}  // namespace torc
