// Points in time as people type and read them, and their places in a log.
//
// Times without a zone are local, by the environment variable TZ. Thread-safe while TZ stays unchanged.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.h"
#include "base/types.h"
#include "engine/archive/chain.h"

namespace torc {

/// A moment is an LSN, and includes all changes up to that one.
inline constexpr Lsn kEndOfLog = UINT64_MAX;

/// Includes all changes of that millisecond.
inline constexpr Lsn lsn_at_end_of(int64_t ms) {
    return (static_cast<Lsn>(ms + 1) << kLsnCounterBits) - 1;
}

/// Takes ISO 8601 with or without a zone, "14:02", "yesterday 2:02pm", "10 minutes ago", "1h30m ago", "now",
/// Unix time, "lsn:NUMBER", and times as the server's log, date(1), systemd and Python print them in English.
/// ErrorKind::invalid for anything else, and for a time whose offset is unclear (time_zone.h).
Result<Lsn> parse_moment(std::string_view text, int64_t now_ms);

/// ISO 8601 in the local zone, with milliseconds and the zone's offset. parse_moment() takes it.
std::string time_text(int64_t ms);

}  // namespace torc
