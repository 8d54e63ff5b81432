// A dot that a coordinator sets aside for a transaction when it grants the lock on a key. Whichever nodes
// apply the transaction's change with it make the same cell, so their copies merge into one application
// (docs/internals/transactions.md).
//
// The change's writes take the stamps after the dot's, in its entry of the context. The grantor must not
// continue that entry without the change, since it would claim to have seen it
// (keyspace/cluster_state/open_reservations.h).
//
// Pure functions of valid cells, which may be heads or empty; thread-safe.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "repl/versions/write_stamp.h"

namespace torc {

struct ReservedDot {
    enum class Fit : uint8_t {
        unused,     // the cell is the one that was locked, or has the earlier parts
        used,       // it has the change
        overtaken,  // it has another write, so the change needs a dot of the node that applies it
    };

    /// `next` is the stamp that an increment of the cell would get now.
    static ReservedDot reserve(std::string_view cell, WriteStamp next);
    /// Returns nothing if the bytes are empty or malformed.
    static std::optional<ReservedDot> decode(std::string_view bytes);
    std::string encode() const;

    /// A large change comes in parts, which are applied in order. Each has up to kStampsPerPart writes.
    static constexpr Stamp kStampsPerPart = 1 << 18;

    Fit fit(std::string_view cell, uint64_t part = 0) const;
    /// For next_given_stamp(), on the node with this actor.
    WriteStamp given_to(ActorId applier, uint64_t part = 0) const;

    Dot dot;
    Stamp split_began = 0;  // the grantor's
    uint64_t digest =
        0;  // of the locked cell; 0 if a purge could drop that without changing any write's result
};

/// The stamp of the next write to `cell` in the entry that `given` names. It depends on nothing else, so it
/// is the same on all nodes.
WriteStamp next_given_stamp(WriteStamp given, std::string_view cell);

}  // namespace torc
