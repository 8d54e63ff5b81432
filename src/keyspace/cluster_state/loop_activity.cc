#include "keyspace/cluster_state/loop_activity.h"

#include <algorithm>
#include <utility>

namespace torc {

std::shared_ptr<LoopActivity::Counter> LoopActivity::add_loop() {
    auto counter = std::make_shared<Counter>();
    const std::lock_guard guard(mutex_);
    loops_.push_back({counter});
    return counter;
}

void LoopActivity::note_transfer(int64_t run_ms, int64_t own_ms) {
    constexpr int64_t kSlowMs = 200, kLongMs = 5000;
    if (run_ms >= kSlowMs) note_backlog();
    if (own_ms >= kLongMs) has_long_transfer_.store(true, std::memory_order_relaxed);
}

unsigned LoopActivity::look() {
    constexpr unsigned kOverdueAfterLooks = 5;
    const std::lock_guard guard(mutex_);
    std::erase_if(loops_, [](const Loop& loop) { return loop.counter.expired(); });
    unsigned longest = 0;
    for (Loop& loop : loops_) {
        const auto counter = loop.counter.lock();
        if (counter == nullptr) continue;
        const uint64_t count = counter->read();
        loop.looks_unchanged = std::exchange(loop.last_count, count) == count ? loop.looks_unchanged + 1 : 0;
        if (loop.looks_unchanged >= kOverdueAfterLooks) counter->is_overdue_.store(true);
        longest = std::max(longest, loop.looks_unchanged);
    }
    return longest;
}

}  // namespace torc
