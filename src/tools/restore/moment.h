// Points in time, and their places in a log.
//
// Times without a zone are local, by the environment variable TZ. Thread-safe while TZ stays unchanged.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/result.h"
#include "base/text/point_in_time.h"
#include "base/types.h"
#include "engine/archive/chain.h"

namespace torc {

/// A moment is an LSN, and includes all changes up to that one.
inline constexpr Lsn kEndOfLog = UINT64_MAX;

/// Includes all changes of that millisecond.
inline constexpr Lsn lsn_at_end_of(int64_t ms) {
    return (static_cast<Lsn>(ms + 1) << kLsnCounterBits) - 1;
}

/// Takes "lsn:NUMBER", and whatever parse_time_ms() takes. ErrorKind::invalid for anything else.
Result<Lsn> parse_moment(std::string_view text, int64_t now_ms);

}  // namespace torc
