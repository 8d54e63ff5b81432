// Definitions for tests, from the words of FT.CREATE in one string.
#pragma once

#include <algorithm>
#include <string_view>
#include <vector>

#include "search/schema/definition.h"

namespace torc::schema_text {

inline std::vector<std::string_view> words_of(std::string_view text) {
    std::vector<std::string_view> words;
    while (!text.empty()) {
        words.push_back(text.substr(0, text.find(' ')));
        text.remove_prefix(std::min(words.back().size() + 1, text.size()));
    }
    return words;
}

/// Throws if the text is invalid.
inline IndexDefinition definition_of(std::string_view text) {
    return parse_definition(words_of(text)).value();
}

}  // namespace torc::schema_text
