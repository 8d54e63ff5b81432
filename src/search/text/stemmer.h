// Reduces a word to its stem with Snowball's algorithms: "running" and "runs" become "run".
//
// Thread rule: any thread. Each thread has its own stemmers, which end with it.
#pragma once

#include <cstddef>
#include <string_view>

namespace torc {

/// `language` is in lower case, as "english".
bool has_stemmer(std::string_view language);

/// `word` is in lower case. The view lasts until this thread's next call. The word is its own stem if it is
/// longer than kMaxStemmedBytes or not UTF-8, or if the language has no stemmer.
std::string_view stem_of(std::string_view word, std::string_view language);
inline constexpr size_t kMaxStemmedBytes = 128;

/// Redis indexes no stem for a word of fewer bytes. A query's word is stemmed at any length.
inline constexpr size_t kMinStemmedBytes = 4;

}  // namespace torc
