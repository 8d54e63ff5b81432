#include "resp/inline_words.h"

#include "base/text/quoted_words.h"

namespace torc {

bool split_inline_words(std::span<char> line, std::vector<std::string_view>& words) {
    // As in Redis, \v and \f are skipped between words but don't end one.
    return split_quoted_words(line, words,
                              [](char c) { return c == ' ' || c == '\n' || c == '\r' || c == '\t'; });
}

}  // namespace torc
