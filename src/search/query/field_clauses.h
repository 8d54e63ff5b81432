// The clauses of a query that test a TAG, NUMERIC or GEO field, or a field's absence.
//
// Each function begins behind the part that its comment shows. Errors stick in the reader.
#pragma once

#include "search/query/query_node.h"
#include "search/query/query_reader.h"

namespace torc {

/// `@field:{`
QueryNode take_tag_clause(QueryReader& reader, const QueryToken& field_name);
/// `@field:(`, before `{a}|{b})`. Redis has no such form, but LangChain.js writes a list of tags so.
QueryNode take_tag_groups_clause(QueryReader& reader, const QueryToken& field_name);
/// `@field:[`, for numbers or a circle
QueryNode take_range_clause(QueryReader& reader, const QueryToken& field_name);
/// `@field`, before `>=` or its kin
QueryNode take_comparison_clause(QueryReader& reader, const QueryToken& field_name);
/// `ismissing`
QueryNode take_missing_clause(QueryReader& reader);

}  // namespace torc
