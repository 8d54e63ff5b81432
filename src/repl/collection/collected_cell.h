// Reads in place a cell that holds only one collection, as most collections' cells do. It is the counterpart
// of read_plain() (cell_codec.h) for strings.
//
// Pure functions of bytes; thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes/byte_writer.h"
#include "base/types.h"
#include "repl/collection/collection.h"
#include "repl/versions/cell_codec.h"

namespace torc {

/// Dots as they stand in the bytes: sorted by (actor, birth), at least one.
struct PackedDots {
    const char* at = nullptr;
    size_t count = 0;

    Dot operator[](size_t index) const { return load_dot(at + index * kDotSize); }
    std::string_view bytes() const { return {at, count * kDotSize}; }
    /// Writes the count and the dots. The dot at `index`, if there is one, gets that stamp.
    [[gnu::always_inline]] void write_with_stamp(ByteWriter& to, size_t index, Stamp stamp) const {
        to.varint(count);
        for (size_t i = 0; i < count; ++i) {
            const Dot dot = (*this)[i];
            to.fixed(dot.actor);
            to.fixed(dot.birth);
            to.fixed(i == index ? stamp : dot.stamp);
        }
    }
    bool covers(const Dot& dot) const {
        for (size_t i = 0; i < count; ++i)
            if (const Dot entry = (*this)[i]; same_entry(entry, dot)) return entry.stamp >= dot.stamp;
        return false;
    }
    bool covers(const PackedDots& others) const {
        for (size_t i = 0; i < others.count; ++i)
            if (!covers(others[i])) return false;
        return true;
    }
};

struct CollectedCell {
    CollectedCell() {}  // NOLINT(modernize-use-equals-default): that would have all its bytes cleared first

    bool own = false;
    PackedDots context;
    size_t expiry_entry = 0;  // the context's entry that has set the expiry
    Stamp expiry_back = 0;    // the expiry's stamp, as a distance below that entry's
    int64_t expire_at_ms = kNoExpiry;
    size_t head_size = 0;  // where the collection begins, with its length

    // ---- the collection
    std::string_view collection;
    ValueType type = ValueType::list;
    uint64_t sum = 0;
    PackedDots writers;
    size_t elements = 0, beside = 0;
    std::string_view dots, beside_bytes, record;

    CollectionHead head() const;
};

/// Nothing when the cell is of another kind, or malformed: decode_cell() knows which. The elements aren't
/// looked at.
std::optional<CollectedCell> read_collected(std::string_view bytes);
/// Like read_collected(), for bytes that are empty or were validated before.
std::optional<CollectedCell> read_valid_collected(std::string_view bytes);

/// A write that continues an entry of a cell's context.
struct NextWrite {
    size_t entry = 0;
    Stamp stamp = 0;  // above the entry's
    int64_t expire_at_ms = kNoExpiry;

    Dot dot(const CollectedCell& old) const {
        return {old.context[entry].actor, old.context[entry].birth, stamp};
    }
};
/// The entry that the write continues, as issue_dot() finds it. Nothing if it needs a new one.
std::optional<size_t> continued_entry(const CollectedCell& cell, const WriteStamp& stamp);

/// A bound on what write_cell_head() writes, and on the collection's length behind it.
inline size_t max_head_bytes(const CollectedCell& old) {
    return old.head_size + 4 * kLongestVarint;
}
/// The cell that follows `old`, up to its collection's length. `flags`: kCellOwn and kCellPaged.
void write_cell_head(ByteWriter& to, const CollectedCell& old, const NextWrite& write, uint8_t flags);
/// Replaces `out` by the whole cell that follows `old` by a write of this node.
void write_collected(std::string& out, const CollectedCell& old, const NextWrite& write,
                     std::string_view collection);

}  // namespace torc
