// Runs a plan: its first segment over the documents of one node, and the others over the merged parts.
//
// Thread rule: any one thread. An error's message is a whole error reply.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "base/result.h"
#include "search/aggregate/budget.h"
#include "search/aggregate/plan.h"
#include "search/aggregate/result_rows.h"
#include "search/index/part_scope.h"

namespace torc::aggregate {

Result<std::string> run_first_segment(const Plan& plan, const SearchIndex& index, const PartScope& scope);

/// Fails if a part is malformed. The result's total counts the documents, or the groups of the last GROUPBY,
/// without those that a FILTER dropped. LIMIT doesn't lower it.
Result<ResultRows> run_other_segments(const Plan& plan, std::span<const std::string_view> parts,
                                      Budget& budget);

}  // namespace torc::aggregate
