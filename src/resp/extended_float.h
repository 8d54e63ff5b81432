// The precision in which INCRBYFLOAT and its kin compute: x86-64's long double, with a mantissa of 64 bits.
// ARM64's has 113. Rounding each result there makes all nodes of a mixed cluster show the same digits. As
// that rounds twice, a result within 2^-113 of a tie may still differ in its last bit.
//
// Thread rule: any thread.
#pragma once

#include <algorithm>
#include <cmath>
#include <limits>
#include <optional>
#include <string_view>

#include "resp/number.h"

namespace torc {

inline constexpr long double kHighestExtended = 0xf.fffffffffffffffp+16380L;

/// Rounds to the nearest number of that precision, and a tie to the even one. The result may be infinite.
inline long double to_extended(long double value) {
    using Limits = std::numeric_limits<long double>;
    constexpr int kMantissaBits = 64;
    if (Limits::digits == kMantissaBits || !std::isfinite(value)) return value;
    int exponent = 0;
    (void)std::frexp(value, &exponent);
    const int last_bit = std::max(exponent, Limits::min_exponent) - kMantissaBits;
    return std::ldexp(std::rint(std::ldexp(value, -last_bit)), last_bit);
}

/// As parse_long_double(), with that precision and its range.
inline std::optional<long double> parse_extended(std::string_view text) {
    const auto parsed = parse_long_double(text);
    if (!parsed) return std::nullopt;
    const long double rounded = to_extended(*parsed);
    if (rounded != *parsed && (rounded == 0 || std::isinf(rounded))) return std::nullopt;
    return rounded;
}

}  // namespace torc
