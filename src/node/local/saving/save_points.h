// Evaluates the directive `save <seconds> <changes>`. Thread-safe.
#pragma once

#include <cstdint>
#include <string_view>

namespace torc {

/// True if some save point has more than its seconds and at least its changes since the last save. `points`
/// is the canonical value, as CONFIG GET shows it: "3600 1 300 100".
bool save_point_reached(std::string_view points, int64_t seconds_since_save, uint64_t changes);

}  // namespace torc
