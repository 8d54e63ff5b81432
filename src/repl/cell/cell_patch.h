// A patch holds the bytes that a write has changed in a large cell. A replica applies it to the previous
// version, and merges the result as if it had been sent whole. The patch carries the result's hash, so a
// replica with another version notices, and asks for the whole cell.
//
//   [0x40][hash of the cell after 8][its first byte][varint: how many follow that][steps] byte_difference.h
//
// Both cells are compared without the local flag, and sorted sets with lengths in place of end offsets
// (types/zset/zset_ends.h).
//
// Pure functions of bytes; thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "repl/cell/cell_edit.h"

namespace torc {

/// The first byte of a patch. No cell begins with it.
inline constexpr uint8_t kPatchForm = 0x40;
/// An edit (cell_edit.h) is a patch too.
inline bool is_patch(std::string_view cell) {
    return is_edit(cell) || (!cell.empty() && static_cast<uint8_t>(cell.front()) == kPatchForm);
}

/// The hash of all bytes of a cell but its local flag.
uint64_t hash_of_cell(std::string_view cell);

/// Both cells must be valid. Returns false and appends nothing if the patch would take half the cell's size
/// or more.
bool append_patch(std::string& to, std::string_view before, std::string_view after);

/// `cell` is this node's copy, or empty. Replaces `out` by the cell after the write. Returns false, with
/// `out` unspecified, if the patch is malformed or was made for another version.
bool apply_patch(std::string& out, std::string_view cell, std::string_view patch);

}  // namespace torc
