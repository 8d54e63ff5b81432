// Thread rule: none; a pure function.
#pragma once

#include <cstdint>

namespace torc {

/// Bit 0 becomes bit 63. Linear hashing splits buckets by low bits, so a walk in the order of the reversed
/// hashes stays valid while a table grows or shrinks.
[[gnu::always_inline]] inline constexpr uint64_t reverse_bits(uint64_t word) {
    word = (word >> 1 & 0x5555555555555555) | (word & 0x5555555555555555) << 1;
    word = (word >> 2 & 0x3333333333333333) | (word & 0x3333333333333333) << 2;
    word = (word >> 4 & 0x0f0f0f0f0f0f0f0f) | (word & 0x0f0f0f0f0f0f0f0f) << 4;
    return __builtin_bswap64(word);
}

}  // namespace torc
