// The words that an index leaves out unless FT.CREATE names others.
#pragma once

#include <cstddef>
#include <string_view>

namespace torc {

/// Sorted.
inline constexpr std::string_view kDefaultStopWords[] = {
    "a",   "an",    "and",  "are",   "as",    "at",   "be",   "but", "by",  "for",  "if",
    "in",  "into",  "is",   "it",    "no",    "not",  "of",   "on",  "or",  "such", "that",
    "the", "their", "then", "there", "these", "they", "this", "to",  "was", "will", "with"};
inline constexpr size_t kMaxDefaultStopWordBytes = 5;

}  // namespace torc
