// The classes of faults, and how often each has struck.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace torc {

enum class FaultClass : uint8_t {
    crash,
    power_loss,
    pause,
    short_pauses,
    partition,
    packet_loss,
    clog,
    clock_jump,
    slow_disk,
    write_error,
    read_error,
    full_disk,
    torn_write,
    join,
    drain,
    replacement,
    // These strike only in some configurations, or at most once:
    power_loss_of_many,
    datacenter_cut,
    old_copy,
    flipped_bit,
    planned_stop,
    long_outage,
};

inline constexpr auto kFaultNames = std::to_array<std::string_view>(
    {"crash",      "power loss",  "pause",        "short pauses", "partition",          "packet loss",
     "clog",       "clock jump",  "slow disk",    "write error",  "read error",         "full disk",
     "torn write", "join",        "drain",        "replacement",  "power loss of many", "datacenter cut",
     "old copy",   "flipped bit", "planned stop", "long outage"});
static_assert(kFaultNames.size() == static_cast<size_t>(FaultClass::long_outage) + 1);

/// This many classes, counted from the first, strike at least once per seed on average.
inline constexpr auto kCommonFaults = static_cast<size_t>(FaultClass::power_loss_of_many);

using FaultCounts = std::array<uint64_t, kFaultNames.size()>;

}  // namespace torc
