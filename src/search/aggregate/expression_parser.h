// Parses an expression of APPLY or FILTER. The operators bind as in Redis 8, from the weakest:
//
//   ||    &&    !    == != < <= > >=    + -    * / %    ^
//
// `^` groups from the right, and the others from the left. Only a number can have a sign.
//
// Thread rule: any thread. An error's message is a whole error reply.
#pragma once

#include <cstddef>
#include <string_view>

#include "base/result.h"
#include "search/aggregate/expression.h"
#include "search/aggregate/property_name.h"

namespace torc::aggregate {

inline constexpr size_t kMaxExpressionBytes = size_t{64} << 10;
/// Of parentheses, calls, negations and right operands.
inline constexpr size_t kMaxExpressionDepth = 128;

Result<Expression> parse_expression(std::string_view text, const SlotFinder& find_slot);

}  // namespace torc::aggregate
