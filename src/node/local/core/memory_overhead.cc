#include "node/local/core/memory_overhead.h"

#include <algorithm>

#include "engine/store.h"

namespace torc {

void MemoryOverhead::sample(Store& store, uint64_t exempt_bytes) {
    if (!allocator_use_) return;
    // Shards report freed bytes sooner than new ones, so the difference can be negative in an almost empty
    // store.
    const uint64_t used = store.used_bytes();
    const uint64_t known = used - std::min(used, store.other_bytes());
    // The log's buffer doesn't count, as in Redis, because evictions make it grow.
    const uint64_t uncounted = known + store.log().buffered_bytes() + exempt_bytes;
    const uint64_t allocated = allocator_use_().allocated;
    const uint64_t now = allocated > uncounted ? allocated - uncounted : 0;
    // The samples begin as zeros: a start seals and compacts at once, so the first count is no measure.
    samples_[count_++ % samples_.size()] = now;
    const uint64_t other = *std::ranges::min_element(samples_);
    // A flushed database that is still being freed must not cause evictions of newer keys.
    store.set_other_bytes(store.has_freed_all() ? other : std::min(other, store.other_bytes()));
}

}  // namespace torc
