// The sizes, counts and durations in the tool's options and in the file of `torc autoscale`. Each function
// parses `text` with base/text/quantity.h and checks the bounds, which are inclusive. The error is
// ErrorKind::invalid. It names the argument, what it takes, and what is wrong with the text.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/result.h"
#include "base/text/quantity.h"

namespace torc {

Result<int64_t> size_argument(std::string_view name, std::string_view text, int64_t min_bytes,
                              int64_t max_bytes = INT64_MAX);
Result<uint64_t> count_argument(std::string_view name, std::string_view text, uint64_t min,
                                uint64_t max = UINT64_MAX);
Result<double> number_argument(std::string_view name, std::string_view text, double min, double max);
/// The percent sign is optional. Returns 1 for 100 percent.
Result<double> percent_argument(std::string_view name, std::string_view text, double max_percent);
/// Returns milliseconds.
Result<int64_t> duration_argument(std::string_view name, std::string_view text, int64_t min_ms,
                                  int64_t max_ms, DurationRules rules = {.defaults_to_seconds = true});

/// Stores a parsed value, whose bounds must fit `into`, or passes its error on.
template <class Into, class Value>
Result<void> set_argument(Into& into, const Result<Value>& parsed) {
    if (!parsed) return fail(parsed.error());
    into = static_cast<Into>(*parsed);
    return {};
}

}  // namespace torc
