// Cuts text at separators. Each character of `separators` is one. For quoted words see quoted_words.h.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

namespace torc {

/// Returns views into `text`. A separator ends a piece, so one at the very end adds no empty piece.
inline std::vector<std::string_view> split_at(std::string_view text, std::string_view separators) {
    std::vector<std::string_view> pieces;
    while (!text.empty()) {
        pieces.push_back(text.substr(0, text.find_first_of(separators)));
        text.remove_prefix(std::min(pieces.back().size() + 1, text.size()));
    }
    return pieces;
}

/// Returns copies of the pieces that aren't empty.
inline std::vector<std::string> words_in(std::string_view text, std::string_view separators = " \t\n\v\f\r") {
    std::vector<std::string_view> pieces = split_at(text, separators);
    std::erase(pieces, std::string_view());
    return {pieces.begin(), pieces.end()};
}

}  // namespace torc
