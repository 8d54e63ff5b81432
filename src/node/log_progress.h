// Wakes the workers whose replies wait for the log.
#pragma once

#include <atomic>
#include <mutex>
#include <vector>

#include "node/local/core/worker_core.h"

namespace torc {

/// Call it when the log has advanced or its state has changed. `mutex` guards `workers`. Any thread.
inline void notify_log_progress(std::mutex& mutex, const std::vector<WorkerCore*>& workers) {
    std::atomic_thread_fence(std::memory_order_seq_cst);  // pairs with the one in WorkerCore::send_round
    const std::lock_guard guard(mutex);
    for (WorkerCore* worker : workers)
        if (worker->waiting_count.load(std::memory_order_relaxed) != 0 &&
            !worker->progress_posted.exchange(true))
            worker->host.post([worker] { worker->release_waiting(); });
}

}  // namespace torc
