#include "resp/grisu.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstdint>
#include <string>

#include "resp/extended_float.h"

namespace torc {
namespace {
namespace grisu_cc {

/// 10^decimal, rounded to significand * 2^binary.
struct PowerOfTen {
    uint64_t significand = 0;
    int binary = 0, decimal = 0;
};

/// The choice of powers decides the last digit of some numbers, so it is that of Redis.
auto make_powers() {
    constexpr int kLowest = -348, kStep = 8;
    std::array<PowerOfTen, 87> powers;
    for (int decimal = kLowest; PowerOfTen& power : powers) {
        int exponent = 0;
        const long double fraction = std::frexp(*parse_extended("1e" + std::to_string(decimal)), &exponent);
        power = {static_cast<uint64_t>(std::ldexp(fraction, 64)), exponent - 64, decimal};
        decimal += kStep;
    }
    return powers;
}

/// The upper half of the product, rounded.
uint64_t times(uint64_t significand, const PowerOfTen& power) {
    return static_cast<uint64_t>((static_cast<__uint128_t>(significand) * power.significand + (1ULL << 63)) >>
                                 64);
}

/// The value times 10^decimal, and the bounds of the numbers that read back as it, in fixed point.
struct Interval {
    uint64_t low, value, high;
    int fraction_bits, decimal;
};

Interval scaled_interval(double value) {
    constexpr uint64_t kHiddenBit = 1ULL << 52;
    constexpr int kBias = 1075, kMaxFractionBits = 60;  // leaves room to multiply the fraction by 10
    static const auto kPowers = make_powers();

    const auto bits = std::bit_cast<uint64_t>(value);
    const auto biased = static_cast<int>(bits >> 52);
    const uint64_t significand = bits % kHiddenBit + (biased != 0 ? kHiddenBit : 0);
    const int shift = std::countl_zero(significand), exponent = std::max(biased, 1) - kBias - shift;
    const uint64_t middle = significand << shift, above = 1ULL << (shift - 1);
    const uint64_t below = significand == kHiddenBit ? above / 2 : above;

    const auto fraction_bits = [exponent](const PowerOfTen& power) {
        return -(exponent + power.binary + 64);
    };
    const PowerOfTen& power = *std::ranges::partition_point(
        kPowers, [&](const PowerOfTen& one) { return fraction_bits(one) > kMaxFractionBits; });
    // Each product may be off by one, so the bounds move inwards.
    return {times(middle - below, power) + 1, times(middle, power), times(middle + above, power) - 1,
            fraction_bits(power), power.decimal};
}

/// Distances below the interval's upper bound, and the weight of the last digit.
struct Distances {
    uint64_t digits, value, low, step;
};

/// Lowers the last digit while that brings the number closer to the value.
void approach_value(DecimalDigits& number, Distances to) {
    for (; to.digits < to.value && to.low - to.digits >= to.step; to.digits += to.step) {
        const uint64_t next = to.digits + to.step;
        if (next >= to.value && next - to.value >= to.value - to.digits) return;
        --number.digits[number.count - 1];
    }
}

void add_digit(DecimalDigits& number, uint64_t digit) {
    if (digit != 0 || number.count != 0) number.digits[number.count++] = static_cast<char>('0' + digit);
    --number.scale;
}

}  // namespace grisu_cc
}  // namespace

/// Takes digits of the upper bound until they name a number within the interval.
DecimalDigits grisu_digits(double value) {
    using namespace grisu_cc;
    const Interval interval = scaled_interval(value);
    const int point = interval.fraction_bits;
    const uint64_t one = 1ULL << point;
    Distances to{interval.high, interval.high - interval.value, interval.high - interval.low, one};
    DecimalDigits number{.scale = 10 - interval.decimal};  // the whole part has at most 32 bits
    for (uint64_t weight = 1'000'000'000; weight != 0 && to.digits > to.low; weight /= 10) {
        const uint64_t digit = (to.digits >> point) / weight;
        add_digit(number, digit);
        to.digits -= digit * weight << point;
        to.step = weight << point;
    }
    for (bool is_outside = to.digits > to.low; is_outside; is_outside = to.digits >= to.low) {
        add_digit(number, to.digits * 10 >> point);
        to = {to.digits * 10 % one, to.value * 10, to.low * 10, one};
    }
    approach_value(number, to);
    return number;
}

}  // namespace torc
