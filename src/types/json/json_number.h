// The numbers of JSON documents, as Redis keeps and prints them. An integer that fits 64 bits, signed or not,
// stays one. Every other number is a double, and is printed with a fraction or an exponent: 1.0, 1e21, 1e-7.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace torc {

struct JsonNumber {
    std::optional<int64_t> integer;  // absent for doubles, and for integers above the signed range
    double real = 0;
    std::optional<uint64_t> large = std::nullopt;  // an integer above the signed range
};
/// `text` follows JSON's grammar. The result is infinite if the number is too large for a double.
JsonNumber read_json_number(std::string_view text);
std::partial_ordering compare_json_numbers(const JsonNumber& a, const JsonNumber& b);

/// Appends the canonical text of a finite number.
void append_json_double(std::string& out, double number);

enum class JsonOperation : uint8_t { add, multiply, power };
/// Returns canonical text. Throws JsonError if two integers overflow, or if the result isn't finite.
/// The result of two integers may lie above the signed range only if one of them does.
std::string calculate_json(JsonOperation operation, const JsonNumber& a, const JsonNumber& b);

/// A binary floating-point format in which Redis may keep an array of numbers.
struct JsonFloatFormat {
    int significand_bits;
    int lowest_exponent;  // of a normal number, as frexp() gives it
    double highest;
};
inline constexpr JsonFloatFormat kJsonFloat16{11, -13, 65504.0};
inline constexpr JsonFloatFormat kJsonBrainFloat16{8, -125, 0x1.fep127};
inline constexpr JsonFloatFormat kJsonFloat32{24, -125, 0x1.fffffep127};
inline constexpr JsonFloatFormat kJsonFloat64{53, -1021, 0x1.fffffffffffffp1023};

/// Rounds to the format, and returns a short decimal number that stands for the result there. Returns nothing
/// if the number is out of the format's range.
std::optional<double> narrow_json_double(double number, const JsonFloatFormat& format);
/// Narrows the elements of each array in canonical text that consists of doubles. Throws JsonError if one is
/// out of range.
std::string narrow_json_arrays(std::string_view text, const JsonFloatFormat& format);

}  // namespace torc
