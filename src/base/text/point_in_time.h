// Points in time as people type and read them. The numbers are milliseconds since 1970.
//
// Times without a zone are local, by the environment variable TZ. Thread-safe while TZ stays unchanged.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.h"

namespace torc {

/// Takes ISO 8601 with or without a zone, "2026/03/01 14:02", "14:02", "yesterday 2:02pm", "1h30m ago",
/// "now", Unix time, and times as the server's log, date(1), systemd and Python print them in English.
/// ErrorKind::invalid for anything else, for a date such as 03/01/2026, for a time whose offset is unclear
/// (time_zone.h), and for a result that is negative or needs more than 47 bits.
Result<int64_t> parse_time_ms(std::string_view text, int64_t now_ms);

/// ISO 8601 in the local zone, with milliseconds and the zone's offset. parse_time_ms() takes it.
std::string time_text(int64_t ms);

}  // namespace torc
