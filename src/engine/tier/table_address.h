// The addresses by which the store's callers know records in tables. They share a type with addresses in the
// log, so that a key in a table looks like any cold key.
//
//   of a lookup   [1][0][54 bits of space, slot and hash      ][generation 8]
//   of a walk     [1][1][slot 14][db 8][prefix 24][number 8   ][generation 8]
//
// A lookup knows only that the table may hold the key, so reading its address needs the key as well. A walk
// has seen the entry: it is the one with that number among those that share the prefix of their position. The
// generation makes an address stale when a merge replaces the table.
#pragma once

#include <cstdint>

#include "engine/format/address.h"
#include "engine/table/table_format.h"

namespace torc::table_address {

/// In place of a log address, for a record in RAM that equals its table's entry. It lies in a segment's
/// header.
inline constexpr LogAddress kTableBacked{1};
/// The numbers of addresses that stand for a range of entries: those are corrupt, or the disk failed to read
/// them.
inline constexpr unsigned kLost = 255, kReadFailed = 254;
inline constexpr unsigned kMaxEntryNumber = 253;

inline constexpr uint64_t kGenerationMask = 0xff;

inline LogAddress of_lookup(uint64_t generation, SpaceId space, const KeyRef& key) {
    const uint64_t mixed = key.hash ^ (uint64_t{space} << 16 | key.slot) * 0x9e3779b97f4a7c15ULL;
    return {uint64_t{2} << 62 | mixed >> 10 << 8 | (generation & kGenerationMask)};
}

inline LogAddress of_walk(uint64_t generation, const TablePoint& point, unsigned number) {
    return {uint64_t{3} << 62 | uint64_t{point.slot} << 48 | uint64_t{point.space & 0xffU} << 40 |
            point.position >> kTableOffsetBits << 16 | uint64_t{number} << 8 |
            (generation & kGenerationMask)};
}

inline bool is_of_walk(LogAddress address) {
    return address.units >> 62 == 3;
}

inline bool is_of_failed_read(LogAddress address) {
    return is_of_walk(address) && (address.units >> 8 & 0xff) == kReadFailed;
}

inline bool has_generation(LogAddress address, uint64_t generation) {
    return ((address.units ^ generation) & kGenerationMask) == 0;
}

/// For an address of a walk. The position is the prefix.
inline TablePoint point_of(LogAddress address) {
    return {static_cast<SlotId>(address.units >> 48 & (kSlots - 1)),
            static_cast<SpaceId>(address.units >> 40 & 0xff), address.units >> 16 << kTableOffsetBits};
}

}  // namespace torc::table_address
