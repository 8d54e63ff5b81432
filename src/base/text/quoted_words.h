// Splits a line into words by the quoting rules that inline commands and configuration files share:
//
//   "double quotes"   know \xHH, \n, \r, \t, \b and \a; a backslash before any other byte stands for that
//   byte 'single quotes'   know only \'
//
// A quote may open in the middle of a word. Its closing quote ends the word.
#pragma once

#include <cctype>
#include <span>
#include <string_view>
#include <vector>

namespace torc {

inline bool is_white_space(char c) {
    return std::isspace(static_cast<unsigned char>(c)) != 0;
}

struct QuoteEnd {
    const char* read = nullptr;  // behind the closing quote
    char* written = nullptr;     // behind the copied text
};

/// Copies the text of the quote that opens at `from` to `to`, resolving escapes. `to` may point into the same
/// line, at or before `from`. Returns nulls unless the quote is closed and followed by white space or the
/// end.
QuoteEnd copy_quoted(const char* from, const char* end, char* to);

/// Appends the words as views into `line`, whose escapes are resolved in place. `ends_word(char)` says which
/// white space ends an unquoted word. Returns false, with `words` unchanged, if a quote isn't closed
/// properly.
template <class EndsWord>
bool split_quoted_words(std::span<char> line, std::vector<std::string_view>& words, EndsWord ends_word) {
    const size_t before = words.size();
    const char* from = line.data();
    const char* const end = from + line.size();
    for (;;) {
        while (from != end && is_white_space(*from)) ++from;
        if (from == end) return true;
        char* const word = line.data() + (from - line.data());
        char* to = word;
        bool closed = false;  // a closing quote ends the word
        while (!closed && from != end && !ends_word(*from)) {
            if (*from == '"' || *from == '\'') {
                const QuoteEnd quote = copy_quoted(from, end, to);
                if (quote.read == nullptr) {
                    words.resize(before);
                    return false;
                }
                from = quote.read;
                to = quote.written;
                closed = true;
            } else {
                *to++ = *from++;
            }
        }
        words.emplace_back(word, static_cast<size_t>(to - word));
    }
}

}  // namespace torc
