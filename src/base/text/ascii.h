// Letter case and numbers in ASCII text, independent of the locale.
#pragma once

#include <charconv>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace torc {

/// ASCII only and inline: every command's name goes through here.
inline char lower_case(char c) {
    return c >= 'A' && c <= 'Z' ? static_cast<char>(c | 0x20) : c;
}

inline std::string lower_case(std::string_view word) {
    std::string lower(word);
    for (char& c : lower) c = lower_case(c);
    return lower;
}

inline std::string upper_case(std::string_view word) {
    std::string upper(word);
    for (char& c : upper) c = c >= 'a' && c <= 'z' ? static_cast<char>(c & ~0x20) : c;
    return upper;
}

/// ASCII case-insensitive equality, for names and option words.
inline bool word_is(std::string_view arg, std::string_view word) {
    if (arg.size() != word.size()) return false;
    for (size_t i = 0; i < arg.size(); ++i)
        if (lower_case(arg[i]) != lower_case(word[i])) return false;
    return true;
}

inline bool is_decimal_digit(char c) {
    return c >= '0' && c <= '9';
}

/// Returns nothing unless all of the text is a number in the range of `Integer`. Unlike parse_integer() of
/// resp/number.h, it accepts leading zeros.
template <class Integer = uint64_t>
std::optional<Integer> parse_digits(std::string_view text, int base = 10) {
    Integer value = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value, base);
    if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
    return value;
}

}  // namespace torc
