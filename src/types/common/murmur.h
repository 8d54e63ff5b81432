// MurmurHash64A (Austin Appleby), which the formats of Redis' HyperLogLogs and Bloom filters depend on.
#pragma once

#include <cstdint>
#include <cstring>
#include <string_view>

#include "base/bytes/coding.h"

namespace torc {

inline uint64_t murmur64a(std::string_view bytes, uint64_t seed) {
    constexpr uint64_t kMultiplier = 0xc6a4a7935bd1e995ULL;
    constexpr unsigned kShift = 47;
    uint64_t hash = seed ^ (bytes.size() * kMultiplier);
    for (; bytes.size() >= 8; bytes.remove_prefix(8)) {
        uint64_t block = load_le<uint64_t>(bytes.data()) * kMultiplier;
        block = (block ^ (block >> kShift)) * kMultiplier;
        hash = (hash ^ block) * kMultiplier;
    }
    if (!bytes.empty()) {
        uint64_t rest = 0;
        std::memcpy(&rest, bytes.data(), bytes.size());
        hash = (hash ^ rest) * kMultiplier;
    }
    hash = (hash ^ (hash >> kShift)) * kMultiplier;
    return hash ^ (hash >> kShift);
}

}  // namespace torc
