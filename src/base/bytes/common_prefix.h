// Compares byte strings a word at a time. Thread-safe.
#pragma once

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/bytes/coding.h"

namespace torc {

/// The length of the common prefix, up to `limit`.
inline size_t common_prefix(std::string_view a, std::string_view b, size_t limit = SIZE_MAX) {
    const size_t end = std::min({a.size(), b.size(), limit});
    size_t at = 0;
    const auto differ = [&](size_t offset) {
        return load_le<uint64_t>(&a[at + offset]) ^ load_le<uint64_t>(&b[at + offset]);
    };
    while (at + 32 <= end && (differ(0) | differ(8) | differ(16) | differ(24)) == 0) at += 32;
    for (; at + 8 <= end; at += 8)
        if (const uint64_t differs = differ(0); differs != 0)
            return at + static_cast<size_t>(std::countr_zero(differs)) / 8;
    while (at < end && a[at] == b[at]) ++at;
    return at;
}

}  // namespace torc
