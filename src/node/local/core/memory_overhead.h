// Measures the memory that the allocator has given out beyond the store's own count, so that it counts
// against maxmemory too.
//
// Thread rule: one thread calls sample(), several times a second.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <utility>

#include "base/memory/allocator.h"

namespace torc {

class Store;

class MemoryOverhead {
  public:
    /// With a null `allocator_use`, sample() does nothing.
    explicit MemoryOverhead(std::function<AllocatorUse()> allocator_use)
        : allocator_use_(std::move(allocator_use)) {}

    /// Gives the store the smallest of the recent samples, so that the memory that sealing and compaction
    /// take for a moment evicts no keys. `exempt_bytes` are allocated, but don't count against maxmemory.
    void sample(Store& store, uint64_t exempt_bytes);

  private:
    const std::function<AllocatorUse()> allocator_use_;
    std::array<uint64_t, 32> samples_{};
    uint64_t count_ = 0;
};

}  // namespace torc
