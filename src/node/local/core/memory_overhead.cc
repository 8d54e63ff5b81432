#include "node/local/core/memory_overhead.h"

#include <algorithm>

#include "engine/store.h"

namespace torc {
namespace {

/// A rise of megabytes is counted in parts, or it would evict thousands of keys in one loop iteration.
uint64_t step_towards(uint64_t counted_bytes, uint64_t measured_bytes) {
    constexpr uint64_t kMinStepBytes = 256 << 10, kParts = 16;
    if (measured_bytes <= counted_bytes + kMinStepBytes) return measured_bytes;
    return counted_bytes + std::max(kMinStepBytes, (measured_bytes - counted_bytes) / kParts);
}

}  // namespace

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
    const uint64_t other = step_towards(store.other_bytes(), *std::ranges::min_element(samples_));
    // A flushed database that is still being freed must not cause evictions of newer keys.
    store.set_other_bytes(store.has_freed_all() ? other : std::min(other, store.other_bytes()));
}

}  // namespace torc
