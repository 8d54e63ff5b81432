#include "engine/index/eviction.h"

namespace torc {

unsigned lfu_counter(uint32_t access, int64_t now_ms, unsigned decay_minutes) {
    const unsigned counter = access & 0xff;
    if (decay_minutes == 0) return counter;
    const uint32_t minutes = (static_cast<uint32_t>(now_ms / 60000) - (access >> 8)) & 0xffff;
    const unsigned periods = minutes / decay_minutes;
    return periods > counter ? 0 : counter - periods;
}

unsigned lfu_increment(unsigned counter, unsigned log_factor, uint64_t random) {
    if (counter >= 255) return 255;
    const uint64_t above = counter > kLfuInitial ? counter - kLfuInitial : 0;
    const uint64_t one_in = above * log_factor + 1;
    // random / 2^64 < 1 / one_in, without dividing by zero or floating point.
    return random <= UINT64_MAX / one_in ? counter + 1 : counter;
}

}  // namespace torc
