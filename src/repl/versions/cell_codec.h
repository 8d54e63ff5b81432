// The two forms of a cell's bytes (docs/internals/cell-formats.md) and what they decode to. Every
// cell has exactly one encoding apart from the local flag, so that equal cells have equal bytes and equal
// digests; what is valid but encoded otherwise is refused.
//
//   plain     one value and its expiry, by one (actor, birth), nothing else ever seen. A fixed prefix, then
//             the value: what most cells are. Read and written without decoding
//   general   the context, then totals, siblings and expiries that name their dots by entry of the context
//             and distance below its stamp: what isn't covered can't be expressed. The values' bytes come
//             last, so that a digest leaves them out and the only value of a cell can be used in place
//   collected the general form with collections behind the values (collection.h), at most one of each type
#pragma once

#include <algorithm>
#include <boost/container/small_vector.hpp>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes/coding.h"
#include "base/types.h"
#include "engine/format/pages.h"
#include "repl/versions/dot.h"
#include "repl/versions/varint.h"

namespace torc {

// Byte 0: the form in the upper half, flags below. Flags 2 and 4 belong to the plain form, 8 to the
// others. In those, 4 says that siblings have types or flags, and in the collected one 2 says that it's in
// pages.
inline constexpr uint8_t kPlainForm = 0x10;
inline constexpr uint8_t kGeneralForm = 0x20;
inline constexpr uint8_t kCollectedForm = 0x30;
inline constexpr uint8_t kCellOwn = 0x01;
inline constexpr uint8_t kCellExpires = 0x02;        // 8 bytes: the time
inline constexpr uint8_t kCellExpiryChanged = 0x04;  // 8 bytes: the stamp of the EXPIRE or PERSIST
inline constexpr uint8_t kCellHasFloor = 0x08;       // 8 bytes: the context's floor
inline constexpr uint8_t kCellPaged = 0x02;          // at the end: paged_cell.h
inline constexpr uint8_t kCellTyped = 0x04;          // a byte for each sibling: its ValueType
inline constexpr size_t kPagedTailSize = 20;

/// Most cells have one or two of each part: no allocation up to there.
template <class T, size_t N>
using Few = boost::container::small_vector<T, N>;
using DotList = Few<Dot, 4>;
using TotalList = Few<Total, 2>;

template <class List, class Predicate>
void erase_from(List& list, Predicate predicate) {
    list.erase(std::remove_if(list.begin(), list.end(), predicate), list.end());
}

inline constexpr size_t kDotSize = 24;
inline constexpr size_t kPlainHead = 1 + kDotSize;

inline Dot load_dot(const char* from) {
    return {load_le<uint64_t>(from), load_le<uint64_t>(from + 8), load_le<uint64_t>(from + 16)};
}

struct PlainCell {
    bool own = false;
    Dot dot;
    Stamp expiry_stamp = 0;  // dot.stamp until EXPIRE or PERSIST; the context is up to here
    int64_t expire_at_ms = kNoExpiry;
    std::string_view value;

    size_t head_size() const {
        return kPlainHead + (expire_at_ms != kNoExpiry ? 8 : 0) + (expiry_stamp != dot.stamp ? 8 : 0);
    }
};

struct Sibling {
    Dot dot;
    bool nil = false;
    std::string_view bytes;  // into the encoded cell
    std::vector<Total> saw;  // by (actor, birth)
    /// A string or a module type. In an encoded cell the bytes of all siblings of one type are adjacent.
    ValueType type = ValueType::string;
    /// Only a blind value has one (repl/cell/blind_values.h).
    std::string_view log = {};
    /// The string is a counter's sum, which no client has written (repl/cell/cell_trim.h).
    bool is_fold = false;
};

struct ExpirySibling {
    Dot dot;
    int64_t at_ms = kNoExpiry;
};

/// Everything sorted by dot.
struct Cell {
    bool own = false;
    Stamp floor = 0;  // of the context (dot.h)
    DotList context;
    TotalList totals;
    Few<Sibling, 1> siblings;
    Few<ExpirySibling, 2> expiries;
    Few<std::string_view, 1> collections;  // by type; bytes of somebody else's
    std::string_view paged_tail;           // of a head; goes with its collection
    size_t head_size = 0;  // where the values begin; set by decoding
};

inline bool has_own_flag(std::string_view cell) {
    return !cell.empty() && (static_cast<uint8_t>(cell[0]) & kCellOwn) != 0;
}
/// Cuts it off a head; empty for any other cell.
inline std::string_view take_paged_tail(std::string_view& cell) {
    if (!is_paged_cell(cell) || cell.size() <= kPagedTailSize) return {};
    cell.remove_suffix(kPagedTailSize);
    return {cell.data() + cell.size(), kPagedTailSize};
}
void set_own_flag(std::string& cell, bool own);

/// Nothing when it isn't of the plain form, or malformed. Inline: of what it returns most callers need
/// little.
[[gnu::always_inline]] inline std::optional<PlainCell> read_plain(std::string_view bytes) {
    if (bytes.size() < kPlainHead) return std::nullopt;
    const auto first = static_cast<uint8_t>(bytes[0]);
    constexpr uint8_t kFlags = kCellOwn | kCellExpires | kCellExpiryChanged;
    if ((first & ~kFlags) != kPlainForm) return std::nullopt;
    PlainCell cell;
    cell.own = (first & kCellOwn) != 0;
    cell.dot = load_dot(bytes.data() + 1);
    cell.expiry_stamp = cell.dot.stamp;
    if (cell.dot.stamp < cell.dot.birth) return std::nullopt;
    size_t at = kPlainHead;
    if ((first & kCellExpires) != 0) {
        if (bytes.size() < at + 8) return std::nullopt;
        cell.expire_at_ms = load_le<int64_t>(bytes.data() + at);
        if (cell.expire_at_ms < 0 || cell.expire_at_ms == INT64_MAX) return std::nullopt;
        at += 8;
    }
    if ((first & kCellExpiryChanged) != 0) {
        if (bytes.size() < at + 8) return std::nullopt;
        cell.expiry_stamp = load_le<uint64_t>(bytes.data() + at);
        if (cell.expiry_stamp <= cell.dot.stamp) return std::nullopt;
        at += 8;
    }
    cell.value = bytes.substr(at);
    return cell;
}
/// Replaces `out`.
void write_plain(std::string& out, const PlainCell& cell);

/// The context of the usual tombstone, which has one entry and nothing else. Nothing for any other bytes.
inline std::optional<Dot> read_plain_tombstone(std::string_view bytes) {
    constexpr std::string_view kEmptyLists("\0\0\0", 3);
    if (bytes.size() != 2 + kDotSize + kEmptyLists.size() || (bytes[0] & ~kCellOwn) != kGeneralForm ||
        bytes[1] != 1 || !bytes.ends_with(kEmptyLists))
        return std::nullopt;
    const Dot dot = load_dot(bytes.data() + 2);
    return dot.stamp < dot.birth ? std::nullopt : std::optional(dot);
}

/// Of either form. Nothing when malformed.
std::optional<Cell> decode_cell(std::string_view bytes);
/// For bytes that were validated before; an empty cell for none.
Cell decode_valid_cell(std::string_view bytes);
/// Replaces `out`, in the form that the cell must have.
void encode_cell(std::string& out, const Cell& cell);
/// The last kPagedTailSize bytes of a head. `pages`: the larger of the two shares.
void write_paged_tail(char* to, uint64_t weight, const PageOwner& pages);
/// Replaces `out` by the cell's head (paged_cell.h) with this collection.
void encode_head(std::string& out, Cell& cell, std::string_view collection, uint64_t weight, const PageOwner& pages);
/// CellView::digest() of a cell whose only value, which is empty, had so many bytes.
uint64_t digest_with_value(const Cell& cell, size_t bytes);

/// The context and totals as they stand in the general form; context tokens have them too.
void append_context(std::string& to, std::span<const Dot> context, std::span<const Total> totals);
bool read_context(ByteReader& from, DotList& context, TotalList& totals);

/// What is known of totals goes where `listed` has their entries no more: they add nothing (cell_trim.cc).
void drop_retired_totals(Cell& cell, std::span<const Dot> listed);

/// The total of the dot's (actor, birth); null when there is none.
const Total* find_total(std::span<const Total> totals, const Dot& dot);
inline bool covers(const Cell& cell, const Dot& dot) {
    return covers(cell.context, cell.floor, dot);
}
inline bool has_retired(const Cell& cell, const Dot& dot) {
    return has_retired(cell.context, cell.floor, dot);
}
Context context_of(const Cell& cell);

}  // namespace torc
