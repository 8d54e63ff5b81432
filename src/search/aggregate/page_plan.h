// The plans by which a cursor runs an aggregation page by page. A *round of keys* finds the keys of the
// result's rows in their order, and holds only what FILTER and SORTBY read. A *round of rows* makes the rows
// of some keys.
//
// A round is an FT.AGGREGATE with the client's words, the word `_ROUND`, and these bytes:
//
//   keys      [0]                              all of them
//             [1][offset][count][0 | 1 after]  a window
//   rows      [2][count][key]...
//
// Thread rule: any thread. An error's message is a whole error reply.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/result.h"
#include "search/aggregate/key_window.h"
#include "search/aggregate/plan.h"

namespace torc::aggregate {

/// True if each row of the result stands for one document, which is so without GROUPBY.
bool has_rows_of_documents(const Plan& plan);
/// Returns the whole result as a window, if the rows follow each other in the order of their keys.
std::optional<KeyWindow> window_of_result(const Plan& plan);

/// Its result's rows have only the key.
std::string round_of_keys(const std::optional<KeyWindow>& window);
/// Its result's rows come in the order of `keys`, without the documents that are gone or match no more.
std::string round_of_rows(std::span<const std::string_view> keys);

/// As make_plan(), but for the request's round if it has one. The plan points into the round's bytes.
Result<Plan> make_plan_of_round(const IndexDefinition& definition, const Request& request);

}  // namespace torc::aggregate
