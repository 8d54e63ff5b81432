// Integers that sort like strings or doubles, so that most comparisons follow no pointer.
#pragma once

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace torc {

/// The first eight bytes. Strings with equal prefixes must be compared in full.
inline uint64_t order_prefix(std::string_view text) {
    uint64_t prefix = 0;
    for (size_t i = 0; i < std::min<size_t>(text.size(), 8); ++i)
        prefix |= uint64_t{static_cast<uint8_t>(text[i])} << (56 - 8 * i);
    return prefix;
}

/// `number` must not be NaN. The result is neither 0 nor UINT64_MAX, and is the same for both zeros.
inline uint64_t order_prefix(double number) {
    constexpr uint64_t kSign = uint64_t{1} << 63;
    const auto bits = std::bit_cast<uint64_t>(number + 0.0);
    return (bits & kSign) != 0 ? ~bits : bits | kSign;
}

}  // namespace torc
