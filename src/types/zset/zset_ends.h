// Converts the end offsets of a sorted set's members (zset_columns.h) to lengths, so that an insert changes
// one entry and not all later ones.
#pragma once

#include <span>

namespace torc {

/// Converts an unpaged record in place. Bytes that have no such column stay unchanged.
void turn_ends_into_lengths(std::span<char> record);
void turn_lengths_into_ends(std::span<char> record);

}  // namespace torc
