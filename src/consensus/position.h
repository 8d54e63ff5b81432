// Terms and positions: the order of the entries of a consensus group (docs/internals/linearizable.md).
#pragma once

#include <compare>
#include <cstdint>

#include "base/types.h"
#include "cluster/wire/node_id.h"

namespace torc {

/// The group of one shard has the shard's number.
using GroupId = uint16_t;
/// The group of all shards, on a ring with one coordinator.
inline constexpr GroupId kGroupOfAllShards = kShards;
inline constexpr unsigned kGroups = kShards + 1;

/// One period of leadership. Each ring step ends all terms, and no two nodes can have the same term.
struct Term {
    uint64_t epoch = 0;  // of the ring
    uint64_t round = 0;
    NodeId node = 0;  // the leader; 0: no term
    friend auto operator<=>(const Term&, const Term&) = default;
};

/// Names an entry. Numbers begin at 1 and go on from term to term. The zero position stands for a copy that
/// isn't known to follow any entry.
struct Position {
    Term term;
    uint64_t number = 0;
    friend auto operator<=>(const Position&, const Position&) = default;
};

/// The state of a group that a node syncs to disk before it acts on it.
struct Promise {
    Term term;                 // this node acknowledges no entry of a lower term
    bool is_amnesiac = false;  // it may have lost entries that it had acknowledged
    /// Counts the times that this node has given up its copy. Stored positions of another generation are
    /// void.
    uint32_t generation = 0;
    friend bool operator==(const Promise&, const Promise&) = default;
};

}  // namespace torc
