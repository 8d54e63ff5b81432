#include "base/text/quoted_words.h"

namespace torc {
namespace {

int hex_digit(char c) {
    if (c >= '0' && c <= '9') return c - '0';
    const char lower = static_cast<char>(c | 0x20);
    return lower >= 'a' && lower <= 'f' ? lower - 'a' + 10 : -1;
}

char unescaped(char c) {
    switch (c) {
        case 'n':
            return '\n';
        case 'r':
            return '\r';
        case 't':
            return '\t';
        case 'b':
            return '\b';
        case 'a':
            return '\a';
        default:
            return c;
    }
}

}  // namespace

QuoteEnd copy_quoted(const char* from, const char* end, char* to) {
    const char quote = *from++;
    while (from != end && *from != quote) {
        const size_t left = static_cast<size_t>(end - from);
        if (quote == '\'' && *from == '\\' && left > 1 && from[1] == '\'') {
            *to++ = '\'';
            from += 2;
        } else if (quote == '"' && *from == '\\' && left > 3 && from[1] == 'x' && hex_digit(from[2]) >= 0 &&
                   hex_digit(from[3]) >= 0) {
            *to++ = static_cast<char>(hex_digit(from[2]) * 16 + hex_digit(from[3]));
            from += 4;
        } else if (quote == '"' && *from == '\\' && left > 1) {
            *to++ = unescaped(from[1]);
            from += 2;
        } else {
            *to++ = *from++;
        }
    }
    if (from == end) return {};
    ++from;
    if (from != end && !is_white_space(*from)) return {};
    return {from, to};
}

}  // namespace torc
