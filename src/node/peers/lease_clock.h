// The monotonic time by which a lease is judged. A hypervisor may stop that clock with the machine, and set
// the wall clock when it resumes. A lease may have ended meanwhile, so each reading reports such a step.
// The step is backward if the wall clock was ahead by more than the pause.
//
// Thread rule: one object for each thread.
#pragma once

#include <cstdint>
#include <cstdlib>
#include <utility>

#include "base/node_clock.h"

namespace torc {

class LeaseClock {
  public:
    explicit LeaseClock(const NodeClock& clock) : clock_(clock) {}

    struct Reading {
        int64_t now_ms = 0;
        bool was_paused = false;  // since the previous reading, perhaps
    };
    Reading read() {
        constexpr int64_t kMinStepUs = 2000;
        const int64_t wall_us = clock_.machine().wall_us(), now_us = clock_.monotonic_us();
        if (__builtin_expect(std::abs(wall_us - now_us - wall_offset_us_) < kMinStepUs, 1))
            return {.now_ms = now_us / 1000};
        const int64_t before_us = std::exchange(wall_offset_us_, clock_.machine_offset_us());
        return {.now_ms = now_us / 1000,
                .was_paused = std::abs(wall_offset_us_ - before_us) >= kMinStepUs / 2};
    }

  private:
    const NodeClock& clock_;
    int64_t wall_offset_us_ = 0;  // the machine's wall clock minus its monotonic clock
};

}  // namespace torc
