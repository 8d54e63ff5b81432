// Writes a command in RESP, as a client sends it. Words may hold any bytes. Thread rule: none.
#pragma once

#include <initializer_list>
#include <iterator>
#include <string>
#include <string_view>

#include "resp/number.h"

namespace torc {

/// `words`: a sized range of strings or views, the command's name first.
template <class Words = std::initializer_list<std::string_view>>
void append_command(std::string& to, const Words& words) {
    const auto append_count = [&to](char type, size_t count) {
        char digits[kMaxIntegerChars];
        to += type;
        to.append(digits, format_integer(digits, static_cast<int64_t>(count)));
        to += "\r\n";
    };
    append_count('*', std::size(words));
    for (const std::string_view word : words) {
        append_count('$', word.size());
        to += word;
        to += "\r\n";
    }
}

}  // namespace torc
