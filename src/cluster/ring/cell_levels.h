// The level of a cell, for the code that repairs and cleans up (docs/internals/linearizable.md). During a
// switch a cell still has its old level: the copies of a leaderless key become equal by merges, and those of
// a linearizable key by its group.
//
// Thread-safe.
#pragma once

#include <string_view>

#include "cluster/ring/ring.h"
#include "cluster/wire/cell_name.h"

namespace torc {

/// True if only a consensus group may change the cell with this name.
inline bool is_linearizable_cell(const RingTable& ring, std::string_view name) {
    const LinearizableKeys& keys = ring.state().linearizable;
    return __builtin_expect(!keys.empty(), 0) && keys.covers(split_cell_name(name).key);
}

/// True if the cell's level or group is about to change. Nothing may then expire, evict or trim it.
inline bool is_switching_cell(const RingTable& ring, std::string_view name) {
    return ring.state().level_switch && ring.level_of(split_cell_name(name).key) == KeyLevel::switching;
}

inline bool has_linearizable_cells(const RingTable& ring) {
    return !ring.state().linearizable.empty();
}

inline bool has_only_linearizable_cells(const RingTable& ring) {
    return ring.state().linearizable.covers_all();
}

}  // namespace torc
