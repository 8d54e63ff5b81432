// The id of a stream's entry: a time and a number within it.
#pragma once

#include <array>
#include <compare>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes/coding.h"

namespace torc {

struct StreamId {
    uint64_t ms = 0, sequence = 0;
    friend auto operator<=>(const StreamId&, const StreamId&) = default;

    static constexpr StreamId highest() {
        return {std::numeric_limits<uint64_t>::max(), std::numeric_limits<uint64_t>::max()};
    }
    /// Absent at the very end.
    std::optional<StreamId> next() const;
    /// The same for one of several makers of ids, who may not have heard of each other: no two make one id.
    /// `least`: the sequence with which this one begins, its number (1 to 65535) in bits 32 to 47; 0 for who
    /// makes them alone.
    std::optional<StreamId> next_of(uint64_t least) const;
    std::optional<StreamId> previous() const;
    std::string text() const;  // "1526919030474-55"
    /// Returns a view of `buffer`, and allocates nothing.
    using Text = std::array<char, 41>;
    std::string_view write_text(Text& buffer) const;
};

/// Reads an id from 16 bytes: the time, then the sequence, both little-endian.
inline StreamId load_stream_id(const char* from) {
    return {load_le<uint64_t>(from), load_le<uint64_t>(from + 8)};
}

inline void store_stream_id(char* to, StreamId id) {
    store_le(to, id.ms);
    store_le(to + 8, id.sequence);
}

}  // namespace torc
