// A stretch of the simulator's time, in microseconds. Both ends belong to it.
#pragma once

#include <cstdint>
#include <limits>

namespace torc {

struct SimPeriod {
    static constexpr int64_t kForever = std::numeric_limits<int64_t>::max();

    int64_t from_us = 0;
    int64_t until_us = kForever;

    bool overlaps(SimPeriod other) const { return from_us <= other.until_us && other.from_us <= until_us; }
    bool contains(SimPeriod other) const { return from_us <= other.from_us && other.until_us <= until_us; }
    bool precedes(SimPeriod other) const { return until_us < other.from_us; }
};

}  // namespace torc
