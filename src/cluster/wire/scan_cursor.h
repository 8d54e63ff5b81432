// The cursor of SCAN on a cluster. It stays below 2^53, because some clients parse it as a double.
//
//   bit    43..52   42          27..41    14..26     0..13
//          laps     restarted   replica   position   slot
//
// At the start of a slot the cursor has no position, and is valid on every replica. Replicas order
// the keys of a slot differently, so a position is valid only on the replica that has issued it.
//
// The bits tell whether the ring has changed, if it has taken at most 127 steps between two calls.
#pragma once

#include <cstdint>

#include "base/types.h"

namespace torc {

struct ScanCursor {
    static constexpr unsigned kPositionBits = 13;
    static constexpr uint64_t kPositions = uint64_t{1} << kPositionBits, kReplicaTags = uint64_t{1} << 15;
    /// A cursor modulo this is a place among the keys, which is all that the members below describe. The
    /// higher bits are those of commands/keys/scan_laps.h.
    static constexpr uint64_t kPlaces = kSlots * kPositions * kReplicaTags * 2;
    /// All valid cursors are below this.
    static constexpr uint64_t kLimit = kPlaces << 10;

    SlotId slot = 0;
    uint64_t position = 0;      // the leading bits of a position in the replica's index
    uint64_t replica = 0;       // the ring's epoch (7 bits), and the replica's place among its members (8)
    bool is_restarted = false;  // the slot was begun on another replica before

    static constexpr ScanCursor decode(uint64_t number) {
        const uint64_t rest = number % kPlaces / kSlots;
        return {static_cast<SlotId>(number % kSlots), rest % kPositions, rest / kPositions % kReplicaTags,
                rest / kPositions / kReplicaTags != 0};
    }
    constexpr uint64_t encode() const {
        if (position == 0) return slot;
        return (((is_restarted ? kReplicaTags : 0) + replica) * kPositions + position) * kSlots + slot;
    }
};
static_assert(ScanCursor::kLimit == uint64_t{1} << 53);

}  // namespace torc
