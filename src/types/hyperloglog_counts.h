// Remembers the counts of HyperLogLogs by a hash of their bytes. Redis writes a count into the value, which
// makes PFCOUNT a write that has to be logged and replicated. Here it stays a read, and hashing a value takes
// a thirtieth of counting it.
//
// Thread rule: one thread at a time.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

namespace torc::hll {

class CountCache {
  public:
    /// The seed must be secret, so that no client can make two values with one hash.
    explicit CountCache(uint64_t seed) : seed_(seed) {}

    /// Returns what hll::count() does.
    std::optional<uint64_t> count(std::string_view hll);
    /// The calls that had to count registers.
    uint64_t misses() const { return misses_; }

  private:
    struct Entry {
        uint64_t hash = 0, count = 0;
    };

    const uint64_t seed_;
    std::array<Entry, 4096> entries_{};  // a value displaces the one whose hash ends alike
    uint64_t misses_ = 0;
};

}  // namespace torc::hll
