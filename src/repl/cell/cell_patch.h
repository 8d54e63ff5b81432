// What a write has changed in a large cell, for replicas that have the cell as it was before it. They make
// the cell after it of the two and join it as if it had been sent whole. A patch says what the result hashes
// to: who holds anything else but the cell before finds that out, and asks for the whole.
//
//   [0x40][hash of the cell after 8][its first byte][varint: how many follow that][steps] byte_difference.h
//
// Both cells without the local flag; of sorted sets with lengths in place of ends (types/zset/zset_ends.h).
//
// Pure functions of bytes; thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "repl/cell/cell_edit.h"

namespace torc {

/// No cell begins with it.
inline constexpr uint8_t kPatchForm = 0x40;
/// An edit (cell_edit.h) is a patch too.
inline bool is_patch(std::string_view cell) {
    return is_edit(cell) || (!cell.empty() && static_cast<uint8_t>(cell.front()) == kPatchForm);
}

/// The hash of all bytes of a cell but its local flag.
uint64_t hash_of_cell(std::string_view cell);

/// Both valid. False, and `to` as it was, when it would be half as large as the cell itself, or larger.
bool append_patch(std::string& to, std::string_view before, std::string_view after);

/// `cell`: this copy's, with or without the local flag; empty: there's none. Replaces `out` by the cell after
/// the write. False, and `out` is unspecified, when the patch isn't of this cell, or malformed.
bool apply_patch(std::string& out, std::string_view cell, std::string_view patch);

}  // namespace torc
