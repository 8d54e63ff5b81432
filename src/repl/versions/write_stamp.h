// What a write to a cell needs to know beyond its new value.
//
// A plain value; `blind` must outlive it.
#pragma once

#include <algorithm>
#include <cstdint>

#include "repl/versions/dot.h"
#include "types/common/blind_write.h"

namespace torc {

/// The bus version from which a node reads origins (element_total.h) and the logs of blind values
/// (blind_values.h).
inline constexpr uint16_t kBusVersionOrigins = 11;

/// A write's actor, stamp and options for merging. The stamp is above every stamp this actor used before.
struct WriteStamp {
    ActorId actor = 0;
    Stamp stamp = 0;
    /// An addition leaves the key's expiry as it is, and stores a provisional one beside it. A SET also
    /// replaces the older increments and expiries that this copy lacks.
    const BlindWrite* blind = nullptr;
    /// Not 0 while other nodes may have blind writes that this one lacks (control/peers/split_watch.h).
    Stamp split_began = 0;
    /// When this node last lost touch with a replica of the key. It is set only for an element's increment.
    Stamp replica_lost = 0;
    /// The write adds to a number. It doesn't continue an entry from before `split_began` or `replica_lost`,
    /// so the other side can replace the earlier increments and leave the later ones.
    bool increments = false;
    bool pushes_to_front = false;
    /// False while a member may be older than kBusVersionOrigins.
    bool may_use_origins = true;

    bool adds_blindly() const { return blind != nullptr && blind->adds; }
    /// True if the write may use this entry of the context, in a copy that may be continued.
    bool continues(const Dot& entry) const {
        return entry.actor == actor && entry.stamp < stamp &&
               (!increments || entry.birth >= std::max(split_began, replica_lost));
    }
};

}  // namespace torc
