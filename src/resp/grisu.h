// The decimal digits of a double, by Grisu2 (Loitsch, "Printing Floating-Point Numbers Quickly and Accurately
// with Integers", 2010). They read back as the same double, but for about one number in a thousand they
// aren't the shortest or the closest that do: 1e23 becomes 9999999999999999e7. Redis prints these digits and
// programs compare replies as text, so std::to_chars can't replace this.
#pragma once

#include <array>
#include <cstddef>

namespace torc {

/// The first `count` digits, times 10^scale.
struct DecimalDigits {
    std::array<char, 20> digits = {};
    size_t count = 0;
    int scale = 0;
};

/// `value` must be finite and above 0.
DecimalDigits grisu_digits(double value);

}  // namespace torc
