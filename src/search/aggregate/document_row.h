// The row with which a document enters an aggregation.
//
// Thread rule: any thread.
#pragma once

#include "search/aggregate/plan.h"
#include "search/aggregate/row.h"
#include "search/index/visit_matches.h"

namespace torc::aggregate {

/// Lists the values that the plan needs of each match. The result points into the plan.
MatchRequest match_request_of(const Plan& plan);

/// Overwrites `row`, and moves from the match's values.
void load_row(const Plan& plan, const MatchedDocument& match, Row& row);

}  // namespace torc::aggregate
