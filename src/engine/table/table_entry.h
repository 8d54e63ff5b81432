// The entries of a table, and their order: slot, space, position, key.
//
// A position is the key's index hash with its bits reversed. Its upper 38 bits are the position of a SCAN
// cursor (index/hash_index.h), so a table and the index can be walked together. Pages are entries like keys,
// in their own space. The entries of one slot and space are called a *run*.
#pragma once

#include <compare>
#include <cstdint>
#include <string_view>

#include "base/bytes/reverse_bits.h"
#include "base/types.h"
#include "engine/format/space.h"

namespace torc {

/// Reverses the bits, so it also turns a position back into its hash.
inline constexpr uint64_t table_position(uint64_t hash) {
    return reverse_bits(hash);
}

/// A place in the order of a table. Entries at the same place are ordered by their keys' bytes.
struct TablePoint {
    SlotId slot = 0;
    SpaceId space = 0;
    uint64_t position = 0;
    friend auto operator<=>(const TablePoint&, const TablePoint&) = default;
};

/// Both ends are included.
struct TableRange {
    TablePoint first;
    TablePoint last{UINT16_MAX, UINT16_MAX, UINT64_MAX};

    static TableRange of_slot(SlotId slot) { return {{slot, 0, 0}, {slot, UINT16_MAX, UINT64_MAX}}; }
    static TableRange of_run(SlotId slot, SpaceId space, uint64_t from_position = 0) {
        return {{slot, space, from_position}, {slot, space, UINT64_MAX}};
    }
    bool contains(const TablePoint& point) const { return first <= point && point <= last; }
    bool overlaps(const TableRange& other) const { return first <= other.last && other.first <= last; }
    friend auto operator<=>(const TableRange&, const TableRange&) = default;
};

/// A live key or page. Tables hold no tombstones and no LSNs. The bytes belong to whoever made the entry.
struct TableEntry {
    SpaceId space = 0;
    KeyRef key = {};
    ValueType type = ValueType::string;
    std::string_view value = {};
    int64_t expire_at_ms = kNoExpiry;
    bool value_damaged = false;  // the log had lost the value; `value` is empty, and reads must fail

    TablePoint point() const { return {key.slot, space, table_position(key.hash)}; }
};

inline bool is_before_in_table(const TableEntry& a, const TableEntry& b) {
    const auto order = a.point() <=> b.point();
    return order != 0 ? order < 0 : a.key.bytes < b.key.bytes;
}

/// One line of a table's list of due times.
struct TableDue {
    int64_t at_ms = 0;
    uint64_t hash = 0;
    SlotId slot = 0;
    SpaceId space = 0;
    uint8_t kind = 0;  // has a meaning only for the table's owner
    friend auto operator<=>(const TableDue&, const TableDue&) = default;
};

}  // namespace torc
