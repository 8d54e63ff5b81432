// The local time zone, which the environment variable TZ names, and the abbreviations of zones.
//
// Offsets are milliseconds east of UTC. A *shown* time is what a clock in the zone shows, counted as if it
// were UTC. Thread-safe while TZ stays unchanged.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/result.h"

namespace torc {

/// 0 if TZ names no known zone.
int64_t local_offset_ms(int64_t utc_ms);

/// `abbreviation` is in lower case, or empty for the local zone. The local zone's own abbreviations come
/// first. ErrorKind::invalid if the zone is unknown or ambiguous, or if a change of its clocks has skipped or
/// repeated the time. The message continues a sentence that begins with the time.
Result<int64_t> offset_of_shown_ms(int64_t shown_ms, std::string_view abbreviation);

}  // namespace torc
