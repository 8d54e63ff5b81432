// The sizes that a cluster accepts beside those of the directives (docs/reference/limits.md).
#pragma once

#include <cstddef>
#include <cstdint>

#include "cluster/wire/bus_features.h"
#include "cluster/wire/bus_frame.h"

namespace torc {

struct SizeLimits {
    size_t frame_bytes = 0;
    /// A command, a transaction's queue, or a string that a command makes.
    size_t command_bytes = 0;
    /// The weight (repl/paged/paged_cell.h) of a value that travels whole, because one command has made it.
    size_t collection_bytes = 0;

    /// A reply, a packed command or a cell. The rest of the frame is for the messages before it.
    constexpr size_t message_bytes() const { return frame_bytes - (size_t{4} << 20); }
};

/// These follow from the 32-bit lengths of messages and log frames. The directives' defaults are lower.
inline constexpr SizeLimits kSizeLimits{UINT32_MAX, size_t{2} << 30, size_t{1} << 30};
/// For nodes below bus_since::kPieces.
inline constexpr SizeLimits kOneFrameLimits{kMaxBusFrame, size_t{32} << 20, size_t{24} << 20};

constexpr const SizeLimits& size_limits_of(uint16_t bus_version) {
    return bus_version >= bus_since::kPieces ? kSizeLimits : kOneFrameLimits;
}

}  // namespace torc
