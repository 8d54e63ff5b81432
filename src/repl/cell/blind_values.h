// A blind addition to a HyperLogLog or Bloom filter doesn't change the value that its node has, since the
// majority may have deleted that. It goes into a sibling that holds only this node's additions during this
// split, and commands see the union. That sibling is a *blind value*.
//
// The node may not know when the key expires. So a blind value has a *log* with the time and the hash of each
// item, from which a merge rebuilds it without the items that preceded the expiry.
//
//   log   for each item, oldest first: [milliseconds since 1970, 6][hash][rank 1]
//
// A HyperLogLog's hash is the index of a register (2 bytes), and the rank is the value for it. A filter's is
// its two hashes (16 bytes), with rank 0. An item replaces the earlier ones with its hash and no higher rank,
// so a HyperLogLog's log grows only with the logarithm of its count.
//
// Pure functions; thread-safe.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>

#include "repl/collection/element_total.h"
#include "repl/versions/cell_codec.h"

namespace torc {

/// The blind value that the actor has written since the split began, if it has that type. Otherwise null.
const Sibling* own_blind_value(const Cell& cell, ActorId actor, Stamp split_began, ValueType type);
/// Returns the log of a value of this type after the items were added.
std::string log_after_additions(ValueType type, std::string_view log, std::span<const std::string_view> items,
                                Stamp stamp);
/// The size of all logs of the cell.
size_t logged_bytes(const Cell& cell);

/// Removes the blind additions that preceded the end of the key (is_expired_addition()) from the cell's
/// values. Returns true if there were any. `texts` keeps the bytes of rebuilt values.
bool drop_expired_additions(Cell& cell, Texts& texts);

}  // namespace torc
