// Cheap timing of commands: the processor's time stamp counter, scaled to nanoseconds once at start. Reading
// a clock through the kernel's vDSO costs three times as much, which shows at 300 ns per command. Only for
// statistics.
#pragma once

#include <cstdint>

namespace torc {

class Stopwatch {
  public:
    /// On ARM64 a tick may be as long as 40 ns.
    static uint64_t ticks() {
#ifdef __x86_64__
        return __builtin_ia32_rdtsc();
#else
        uint64_t count = 0;
        // Without the barrier the processor may read the counter early, even before an earlier reading.
        __asm__ volatile("isb\n\tmrs %0, cntvct_el0" : "=r"(count));
        return count;
#endif
    }
    /// Thread-safe; measures the counter's rate against the monotonic clock at the first call (about a
    /// millisecond).
    [[gnu::always_inline]] static uint64_t to_ns(uint64_t ticks) {
        static const uint64_t scale = measure_scale();
        return static_cast<uint64_t>((static_cast<__uint128_t>(ticks) * scale) >> 32);
    }

  private:
    /// Nanoseconds per tick in 32.32 fixed point.
    static uint64_t measure_scale();
};

}  // namespace torc
