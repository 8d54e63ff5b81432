#include "types/json/json_number.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <cstdlib>

#include "types/json/json_text.h"

namespace torc {
namespace {

using DoubleText = std::array<char, 32>;

/// Holds every signed and unsigned integer of 64 bits.
using JsonWide = __int128;

std::optional<JsonWide> as_wide_integer(const JsonNumber& number) {
    if (number.integer) return *number.integer;
    if (number.large) return *number.large;
    return std::nullopt;
}

std::optional<JsonWide> integer_power(JsonWide base, JsonWide exponent) {
    if (exponent < 0) return std::nullopt;
    JsonWide result = 1;
    while (true) {
        if (exponent % 2 != 0 && __builtin_mul_overflow(result, base, &result)) return std::nullopt;
        exponent /= 2;
        if (exponent == 0) return result;
        if (__builtin_mul_overflow(base, base, &base)) return std::nullopt;
    }
}

std::optional<JsonWide> calculate_integers(JsonOperation operation, JsonWide a, JsonWide b) {
    if (operation == JsonOperation::power) return integer_power(a, b);
    JsonWide result = 0;
    const bool overflows = operation == JsonOperation::add ? __builtin_add_overflow(a, b, &result)
                                                           : __builtin_mul_overflow(a, b, &result);
    return overflows ? std::nullopt : std::optional(result);
}

double rounded_to_format(double number, const JsonFloatFormat& format) {
    int exponent = 0;
    std::frexp(number, &exponent);
    const int last_bit = std::max(exponent, format.lowest_exponent) - format.significand_bits;
    return std::ldexp(std::nearbyint(std::ldexp(number, -last_bit)), last_bit);
}

double rounded_to_digits(double number, int digits) {
    DoubleText text;
    const char* const end =
        std::to_chars(text.begin(), text.end(), number, std::chars_format::scientific, digits - 1).ptr;
    std::from_chars(text.begin(), end, number);
    return number;
}

bool is_array_of_doubles(std::string_view text) {
    JsonItems items(text.substr(1));
    while (true) {
        const std::string_view rest = items.rest();
        if (rest.empty() || (rest[0] != '-' && (rest[0] < '0' || rest[0] > '9'))) return false;
        const JsonItem item = items.take();
        if (json_kind(item) != JsonKind::number) return false;
        if (rest.substr(item.size()).starts_with(']')) return true;
    }
}

}  // namespace

JsonNumber read_json_number(std::string_view text) {
    const char* const end = text.data() + text.size();
    int64_t integer = 0;
    if (const auto read = std::from_chars(text.data(), end, integer);
        read.ec == std::errc() && read.ptr == end)
        return {integer, static_cast<double>(integer)};
    uint64_t large = 0;
    if (const auto read = std::from_chars(text.data(), end, large); read.ec == std::errc() && read.ptr == end)
        return {std::nullopt, static_cast<double>(large), large};
    double real = 0;
    // from_chars doesn't tell an overflow from an underflow.
    if (std::from_chars(text.data(), end, real).ec != std::errc())
        real = std::strtod(std::string(text).c_str(), nullptr);
    return {std::nullopt, real};
}

std::partial_ordering compare_json_numbers(const JsonNumber& a, const JsonNumber& b) {
    if (const auto x = as_wide_integer(a), y = as_wide_integer(b); x && y) return *x <=> *y;
    return a.real <=> b.real;
}

void append_json_double(std::string& out, double number) {
    constexpr int kLowestPlainExponent = -5, kHighestPlainExponent = 15;
    DoubleText buffer;
    const char* const end =
        std::to_chars(buffer.begin(), buffer.end(), number, std::chars_format::scientific).ptr;
    const std::string_view text(buffer.begin(), end);
    const size_t mark = text.find('e');
    int exponent = 0;
    std::from_chars(text.begin() + mark + (text[mark + 1] == '+' ? 2 : 1), end, exponent);
    if (exponent < kLowestPlainExponent || exponent > kHighestPlainExponent) {
        out += text.substr(0, mark + 1);
        out += std::to_string(exponent);
        return;
    }
    const std::string_view plain(
        buffer.begin(), std::to_chars(buffer.begin(), buffer.end(), number, std::chars_format::fixed).ptr);
    out += plain;
    if (!plain.contains('.')) out += ".0";
}

std::string calculate_json(JsonOperation operation, const JsonNumber& a, const JsonNumber& b) {
    if (const auto x = as_wide_integer(a), y = as_wide_integer(b); x && y) {
        const auto result = calculate_integers(operation, *x, *y);
        const bool has_large = a.large || b.large;
        const JsonWide highest = has_large ? JsonWide{UINT64_MAX} : JsonWide{INT64_MAX};
        if (result && *result >= INT64_MIN && *result <= highest)
            return *result < 0 ? std::to_string(static_cast<int64_t>(*result))
                               : std::to_string(static_cast<uint64_t>(*result));
        // Redis takes a large integer for a double, so it accepts such a command and sends it to replicas.
        if (!has_large) throw JsonError{"ERR numeric overflow"};
    }
    const double result = operation == JsonOperation::add        ? a.real + b.real
                          : operation == JsonOperation::multiply ? a.real * b.real
                                                                 : std::pow(a.real, b.real);
    if (!std::isfinite(result)) throw JsonError{"ERR result is not a number"};
    std::string text;
    append_json_double(text, result);
    return text;
}

std::optional<double> narrow_json_double(double number, const JsonFloatFormat& format) {
    constexpr int kShortDigits = 6, kFloatDigits = 9;
    const double exact = rounded_to_format(number, format);
    if (!(std::abs(exact) <= format.highest)) return std::nullopt;
    // 32770 would stand for 32768 in 16 bits, but that number is short as it is.
    if (format.significand_bits > kJsonFloat32.significand_bits ||
        rounded_to_digits(exact, kShortDigits) == exact)
        return exact;
    for (int digits = 1; digits <= kFloatDigits; ++digits)
        if (const double shorter = rounded_to_digits(exact, digits);
            rounded_to_format(shorter, format) == exact)
            return shorter;
    return exact;
}

std::string narrow_json_arrays(std::string_view text, const JsonFloatFormat& format) {
    std::string out;
    out.reserve(text.size());
    while (!text.empty()) {
        const bool narrows = text[0] == '[' && is_array_of_doubles(text);
        const std::string_view part = narrows || text[0] == '"' ? JsonItems(text).take() : text.substr(0, 1);
        text.remove_prefix(part.size());
        if (!narrows) {
            out += part;
            continue;
        }
        char separator = '[';
        for (JsonItems items(json_contents(part)); !items.empty(); separator = ',') {
            const auto narrowed = narrow_json_double(read_json_number(items.take()).real, format);
            if (!narrowed) throw JsonError{"ERR value out of range for the FPHA type"};
            out += separator;
            append_json_double(out, *narrowed);
        }
        out += ']';
    }
    return out;
}

}  // namespace torc
