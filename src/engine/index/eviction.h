// What a record's 24 access bits mean.
//
// Under an LFU policy: 16 bits minutes when the counter was last decayed, 8 bits of a logarithmic counter
// that starts at 5, goes up with probability 1 / ((counter - 5) * log_factor + 1) per use and down by one per
// decay_minutes. Under all others: seconds, modulo 2^24 (194 days). The numbers are those of Redis, whose
// users read them through OBJECT IDLETIME and OBJECT FREQ.
#pragma once

#include <cstdint>

#include "base/types.h"

namespace torc {

inline constexpr unsigned kLfuInitial = 5;

inline uint32_t lru_access(int64_t now_ms) {
    return static_cast<uint32_t>(now_ms / 1000) & 0xffffff;
}
inline uint64_t lru_idle_seconds(uint32_t access, int64_t now_ms) {
    return (lru_access(now_ms) - access) & 0xffffff;
}

inline uint32_t lfu_access(unsigned counter, int64_t now_ms) {
    return ((static_cast<uint32_t>(now_ms / 60000) & 0xffff) << 8) | (counter & 0xff);
}
/// The counter after the decay that is due. decay_minutes 0: none ever.
unsigned lfu_counter(uint32_t access, int64_t now_ms, unsigned decay_minutes);
/// The counter after one more use.
unsigned lfu_increment(unsigned counter, unsigned log_factor, uint64_t random);

}  // namespace torc
