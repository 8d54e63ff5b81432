#include "search/query/term_matcher.h"

#include <cstring>

#include "search/text/word_match.h"

namespace torc {

bool term_matches(const TermPattern& pattern, std::string_view term) {
    const std::string& text = pattern.text;
    switch (pattern.kind) {
        case TermPattern::Kind::exact:
            return term == text;
        case TermPattern::Kind::prefix:
            return term.starts_with(text);
        case TermPattern::Kind::suffix:
            return term.ends_with(text);
        case TermPattern::Kind::infix:
            // Unlike find(), memmem() takes linear time.
            return term.size() >= text.size() &&
                   (text.empty() || memmem(term.data(), term.size(), text.data(), text.size()) != nullptr);
        case TermPattern::Kind::wildcard:
            return matches_wildcard(text, term);
        case TermPattern::Kind::fuzzy:
            return is_within_edits(text, term, pattern.distance);
    }
    return false;
}

std::string fixed_prefix_of(const TermPattern& pattern) {
    const std::string& text = pattern.text;
    if (pattern.kind == TermPattern::Kind::exact || pattern.kind == TermPattern::Kind::prefix) return text;
    std::string prefix;
    if (pattern.kind != TermPattern::Kind::wildcard) return prefix;
    for (size_t i = 0; i < text.size() && text[i] != '*' && text[i] != '?'; ++i) {
        if (text[i] == '\\' && i + 1 < text.size()) ++i;
        prefix.push_back(text[i]);
    }
    return prefix;
}

}  // namespace torc
