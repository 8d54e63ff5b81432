// What a write to a cell needs to know beyond its new value.
//
// A plain value; `blind` and the name in `intent` must outlive it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>

#include "repl/versions/dot.h"
#include "types/common/blind_write.h"

namespace torc {

/// What a write does to an element that it changes. The values are those of an edit's bytes (cell_edit.h).
enum class Intent : uint8_t {
    store,
    increment_without_origin,  // while a member may be older than bus_since::kOrigins
    increment,
    set_expiry,
};
constexpr bool is_increment(Intent intent) {
    return intent == Intent::increment || intent == Intent::increment_without_origin;
}

/// An increment applies to the named element, and the write's other changes count as stored values. Any other
/// intent applies to all elements that the write changes.
struct WriteIntent {
    Intent kind = Intent::store;
    std::string_view element = {};

    Intent of(std::string_view name) const {
        return is_increment(kind) && name != element ? Intent::store : kind;
    }
};

/// A write's actor, stamp and options for merging. The stamp is above every stamp this actor used before.
struct WriteStamp {
    ActorId actor = 0;
    Stamp stamp = 0;
    /// An addition leaves the key's expiry as it is, and stores a provisional one beside it. A SET also
    /// replaces the older increments and expiries that this copy lacks.
    const BlindWrite* blind = nullptr;
    /// Not 0 while other nodes may have blind writes that this one lacks (control/peers/split_watch.h).
    Stamp split_began = 0;
    /// An increment continues no entry from before this stamp or `split_began`. So a write that has missed
    /// the later increments can replace the earlier ones alone.
    Stamp least_birth = 0;
    WriteIntent intent = {};
    bool pushes_to_front = false;
    /// All members read the names of list elements (list_places.h).
    bool may_name_places = false;
    /// No write continues an entry from before this stamp.
    Stamp least_continued = 0;
    /// If not 0, the write belongs to the actor's entry with this birth, whatever the copy allows
    /// (repl/cell/reserved_dot.h).
    Stamp birth = 0;
    /// The actor isn't this node's, so the write doesn't make the copy one that may be continued.
    bool is_foreign = false;

    bool adds_blindly() const { return blind != nullptr && blind->adds; }
    /// True if the write may use this entry of the context, in a copy that may be continued.
    bool continues(const Dot& entry) const {
        if (entry.actor != actor || entry.stamp >= stamp) return false;
        if (birth != 0) return entry.birth == birth;
        return entry.birth >= least_continued &&
               (!is_increment(intent.kind) || entry.birth >= std::max(split_began, least_birth));
    }
    /// The dot of a write that continues no entry.
    Dot first_dot() const { return {actor, birth != 0 ? birth : stamp, stamp}; }
};

}  // namespace torc
