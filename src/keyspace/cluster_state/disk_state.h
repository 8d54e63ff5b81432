// The condition of a node's disk, as the node tells its peers (docs/internals/disk-faults.md).
#pragma once

#include <cstdint>

namespace torc {

/// From best to worst. The numbers are sent over the bus.
enum class DiskState : uint8_t {
    healthy = 0,
    nearly_full = 1,  // a large write didn't fit lately
    unreadable = 2,   // reads fail
    full = 3,         // only deletions are logged
    stalled = 4,      // a read, a write or a sync of the log doesn't return
    unwritable = 5,   // nothing is logged
    hung = 6,         // a read or write doesn't return, and the peers are to treat this node as a suspect
};

inline bool refuses_data(DiskState state) {
    return state == DiskState::full || state == DiskState::unwritable;
}

}  // namespace torc
