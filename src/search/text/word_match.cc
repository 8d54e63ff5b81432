#include "search/text/word_match.h"

#include <algorithm>
#include <optional>

#include "base/text/utf8.h"

namespace torc {

namespace {
namespace word_match_cc {

/// Empty at the text's end.
std::string_view first_character(std::string_view text) {
    return text.empty() ? text : text.substr(0, std::max<size_t>(first_utf8_character(text).size, 1));
}

std::string_view without_first_character(std::string_view text) {
    return text.substr(first_character(text).size());
}

/// Removes the first character of both if they match. The pattern doesn't begin with `*`.
bool take_matching_character(std::string_view& pattern, std::string_view& word) {
    if (pattern.empty()) return false;
    const bool is_any = pattern[0] == '?';
    const std::string_view literal = pattern.substr(pattern[0] == '\\' && pattern.size() > 1 ? 1 : 0);
    if (!is_any && first_character(literal) != first_character(word)) return false;
    pattern = without_first_character(literal);
    word = without_first_character(word);
    return true;
}

}  // namespace word_match_cc
}  // namespace

// After a mismatch only the last star takes one more character: it can make up for any choice of the earlier
// ones.
bool matches_wildcard(std::string_view pattern, std::string_view word) {
    using namespace word_match_cc;
    std::optional<std::string_view> pattern_behind_star;
    std::string_view word_behind_star;
    while (!word.empty()) {
        if (pattern.starts_with('*')) {
            pattern.remove_prefix(1);
            if (pattern.empty()) return true;
            pattern_behind_star = pattern;
            word_behind_star = word;
        } else if (!take_matching_character(pattern, word)) {
            if (!pattern_behind_star) return false;
            pattern = *pattern_behind_star;
            word = word_behind_star = without_first_character(word_behind_star);
        }
    }
    return pattern.find_first_not_of('*') == std::string_view::npos;
}

// Equal first characters never need an edit. So there are at most 3^edits paths, and no table is needed.
bool is_within_edits(std::string_view a, std::string_view b, unsigned edits) {
    using namespace word_match_cc;
    constexpr size_t kMaxCharacterBytes = 4;
    if (std::max(a.size(), b.size()) - std::min(a.size(), b.size()) > edits * kMaxCharacterBytes)
        return false;
    if (edits == 0) return a == b;

    while (!a.empty() && first_character(a) == first_character(b)) {
        a = without_first_character(a);
        b = without_first_character(b);
    }
    if (a.empty() && b.empty()) return true;
    const std::string_view rest_of_a = without_first_character(a), rest_of_b = without_first_character(b);
    return is_within_edits(rest_of_a, rest_of_b, edits - 1) || is_within_edits(rest_of_a, b, edits - 1) ||
           is_within_edits(a, rest_of_b, edits - 1);
}

}  // namespace torc
