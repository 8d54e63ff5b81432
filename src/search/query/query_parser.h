// Parses the query string of FT.SEARCH and FT.AGGREGATE.
//
// Thread rule: any thread. An error's message is a whole error reply.
#pragma once

#include <cstddef>
#include <string_view>

#include "base/result.h"
#include "search/query/query_node.h"
#include "search/query/query_options.h"
#include "search/schema/definition.h"

namespace torc {

/// Of parentheses, negations and field names. The tree is at most three times as deep.
inline constexpr size_t kMaxQueryDepth = 128;
/// Of the query string, and again of the parameters' values, which count at each use.
inline constexpr size_t kMaxQueryBytes = 16 << 20;
/// Words, clauses and operators. A list of tags is one clause.
inline constexpr size_t kMaxQueryNodes = 8192;
/// Words and tags.
inline constexpr size_t kMaxQueryTerms = 65'536;
/// Of a wildcard pattern or a fuzzy word.
inline constexpr size_t kMaxTermPatternBytes = 256;

/// Applies the options PARAMS, DIALECT, VERBATIM, NOSTOPWORDS, LANGUAGE, SLOP, INORDER and INFIELDS.
Result<ParsedQuery> parse_query_string(const IndexDefinition& definition, std::string_view text,
                                       const QueryOptions& options);

}  // namespace torc
