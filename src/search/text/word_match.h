// Compares a word with a wildcard pattern, or with a misspelled word. Both count in characters of UTF-8,
// where a malformed byte is a character.
//
// Thread rule: any thread.
#pragma once

#include <string_view>

namespace torc {

/// `*` stands for any characters, `?` for one, and `\` for the character behind it. It takes at most as many
/// steps as the product of the two lengths, so the caller bounds the pattern's.
bool matches_wildcard(std::string_view pattern, std::string_view word);

inline constexpr unsigned kMaxWordEdits = 3;
/// True if the Levenshtein distance is at most `edits`, which is at most kMaxWordEdits. It takes linear time.
bool is_within_edits(std::string_view a, std::string_view b, unsigned edits);

}  // namespace torc
