// An edit: the patch (cell_patch.h) of a write that changes one element of a small collection. It names the
// element instead of bytes, so the replica makes the next cell as the coordinator did, and that cell needs no
// validation. The hash proves that both have come to the same bytes.
//
//   [0x60][hash of the cell after 8][varint: the write's entry of the context][varint: its stamp, above the
//   entry's][varint: the key's expiry plus one][Intent 1][the change, see types/single_change.h]
//
// Pure functions of bytes; thread-safe.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "repl/collection/collected_cell.h"
#include "repl/collection/collection.h"

namespace torc {

class SingleChange;

/// The first byte of an edit. No cell begins with it.
inline constexpr uint8_t kEditForm = 0x60;
inline bool is_edit(std::string_view cell) {
    return !cell.empty() && static_cast<uint8_t>(cell.front()) == kEditForm;
}

/// Replaces `out` by the edit that turns `old` into `cell`. The other arguments are those with which
/// edit_single() has made `cell`, and the change has a description.
void write_edit(std::string& out, const CollectedCell& old, const NextWrite& write,
                const SingleChange& change, Intent intent, std::string_view cell);

/// Replaces `out` by the cell after the write, with the local flag of `old`, which is sound and no head. That
/// cell is sound, and has seen all that `old` has. False, and `out` is unspecified, when the edit is
/// malformed or was made for another cell.
bool apply_edit(std::string& out, const CollectedCell& old, std::string_view edit);

}  // namespace torc
