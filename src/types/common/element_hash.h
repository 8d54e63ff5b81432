// Hashes of elements inside collections.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/hashing/hash.h"
#include "base/random/secure_random.h"

namespace torc {

/// A hash for lookups within this process. Clients can't predict its collisions.
inline uint64_t lookup_hash(std::string_view element) {
    static const uint64_t seed = secure_random_seed();
    return hash64(element, seed);
}

/// The positions in the order of HSCAN and SSCAN. That order never changes, since a client may keep a cursor
/// over a restart. A cursor is the first position not yet visited.
inline constexpr unsigned kScanPlaceBits = 48;
inline constexpr uint64_t kScanPlaces = 1ULL << kScanPlaceBits;
inline uint64_t scan_place(std::string_view element) {
    return hash64(element, 0) >> 16;
}

/// A range of positions that holds `count` of `size` elements on average. `next` is 0 after the last range.
struct ScanStep {
    uint64_t from = 0;
    uint64_t next = 0;

    ScanStep(uint64_t cursor, uint64_t count, uint64_t size) : from(cursor) {
        if (cursor >= kScanPlaces || count >= size) return;
        const auto width = static_cast<uint64_t>(static_cast<__uint128_t>(kScanPlaces) * count / size);
        next = width < kScanPlaces - cursor ? cursor + width : 0;
    }
    bool has(std::string_view element) const {
        const uint64_t place = scan_place(element);
        return place >= from && (next == 0 || place < next);
    }
};

}  // namespace torc
