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
    /// Returns nothing for the highest id.
    std::optional<StreamId> next() const;
    /// As next(), for nodes that generate ids concurrently and must not collide. `min_sequence` is this
    /// node's first sequence, with its number (1 to 65535) in bits 32 to 47. It is 0 for a sole writer.
    std::optional<StreamId> next_of(uint64_t min_sequence) const;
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
