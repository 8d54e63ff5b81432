// Case-insensitive handling of ASCII text, independent of the locale.
#pragma once

#include <cstddef>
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

}  // namespace torc
