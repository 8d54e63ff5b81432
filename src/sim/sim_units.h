// Units of the simulator's time, which counts microseconds.
#pragma once

#include <cstdint>

namespace torc {

inline constexpr int64_t kMs = 1000;
inline constexpr int64_t kSecond = 1'000'000;

}  // namespace torc
