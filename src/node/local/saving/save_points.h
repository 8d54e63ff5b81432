// `save <seconds> <changes>`: when everything is worth saving. A pure function of numbers; any thread.
#pragma once

#include <cstdint>
#include <string_view>

namespace torc {

/// Whether one of the points holds: more than its seconds since the last save, and at least its changes. The
/// text is the directive's canonical value, as CONFIG GET shows it: "3600 1 300 100".
bool save_point_reached(std::string_view points, int64_t seconds_since_save, uint64_t changes);

}  // namespace torc
