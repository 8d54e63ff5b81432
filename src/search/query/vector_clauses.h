// The clauses of a query that search a VECTOR field.
//
// Each function begins behind the part that its comment shows. Errors stick in the reader.
#pragma once

#include <string_view>

#include "search/query/query_node.h"
#include "search/query/query_reader.h"

namespace torc {

/// `=>[`
VectorClause take_nearest_clause(QueryReader& reader);
/// `@field:[VECTOR_RANGE`
QueryNode take_vector_range_clause(QueryReader& reader, const QueryToken& field_name);
/// `$name:`, in the attributes of either clause. Returns false, and takes nothing, if the clause has no
/// setting of that name.
bool take_vector_setting(QueryReader& reader, std::string_view name, VectorClause& clause, bool is_range);
/// Refuses a distance that has the name of a field or of another distance.
void check_distance_names(QueryReader& reader, const ParsedQuery& query);

}  // namespace torc
