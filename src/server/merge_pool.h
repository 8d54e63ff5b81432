// The threads that help the maintenance thread with table merges, on processors that clients leave idle.
//
// The pool measures the CPU time of the I/O threads, and runs one helper for each processor that neither they
// nor the maintenance thread need. A low priority would not do instead: helpers take shard locks, and one
// that is preempted with a lock makes that shard's clients wait.
//
// Thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <mutex>

#include "base/time.h"
#include "server/io/disk_pool.h"

namespace torc {

class MergePool {
  public:
    struct Load {
        unsigned processors = 1;  // that the process may use
        unsigned io_threads = 1;
        std::function<int64_t()> io_cpu_ns = {};  // the CPU time of all I/O threads so far
    };

    /// The pool has one thread less than there are I/O threads, and at most 15. They call `step` until it
    /// returns false. The clock must outlive this.
    MergePool(Load load, const Clock& clock, std::function<bool()> step);
    ~MergePool() { stop(); }

    /// Starts as many helpers as there are idle processors. Call it while there may be merges to help with.
    void offer_help();
    /// The helpers that have been started and haven't ended.
    unsigned helpers();
    /// Ends the threads after the step that each is in. One caller at a time.
    void stop();

  private:
    void help();
    /// Needs mutex_.
    unsigned allowed_helpers();

    const Load load_;
    const Clock& clock_;
    const std::function<bool()> step_;

    std::mutex mutex_;
    unsigned threads_;  // 0 after stop()
    unsigned helpers_ = 0;
    unsigned idle_processors_ = 0;
    int64_t sampled_at_ns_;
    int64_t sampled_cpu_ns_ = 0;
    DiskPool pool_;
};

}  // namespace torc
