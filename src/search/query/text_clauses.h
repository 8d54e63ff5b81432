// The clauses of a query that search TEXT fields: words, phrases and patterns.
//
// Errors stick in the reader.
#pragma once

#include <optional>
#include <vector>

#include "search/query/query_node.h"
#include "search/query/query_reader.h"

namespace torc {

/// Takes a word, a phrase, a pattern or a fuzzy word, to be sought in `fields`. Returns nothing if it has
/// only stop words. In dialect 1 a run of plain words is one clause.
std::optional<QueryNode> take_text_clause(QueryReader& reader, const std::vector<FieldNumber>& fields);

}  // namespace torc
