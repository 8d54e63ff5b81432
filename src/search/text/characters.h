// The classes of bytes that documents and queries share. They don't depend on the locale.
#pragma once

#include <cstdint>

namespace torc {

/// A letter, a digit, `_`, or any byte beyond ASCII.
constexpr bool is_search_word_byte(char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' ||
           static_cast<uint8_t>(c) >= 0x80;
}

constexpr bool is_search_space(char c) {
    return c == ' ' || (c >= '\t' && c <= '\r');
}

/// Punctuation or white space: what a backslash escapes in a query.
constexpr bool is_search_escapable(char c) {
    return is_search_space(c) || c == '_' || (c > ' ' && c <= '~' && !is_search_word_byte(c));
}

}  // namespace torc
