// Sizes, counts and durations as people type them: `1.5gb`, `100k`, `1h30m`.
//
// A number may have a fraction and an exponent, and is never negative. Units may have either case. All
// functions are pure. Their errors are ErrorKind::invalid, and quote the text.
//
// Redis' own directives don't use this, because they follow Redis' stricter rules (config/directive_value.h).
#pragma once

#include <cstdint>
#include <string_view>

#include "base/result.h"

namespace torc {

/// Bytes, rounded to a whole number. k, m, g, t and p are powers of 1,000. With b, i or ib behind them they
/// are powers of 1,024. So each unit means what it means in redis.conf, and `4G` and `4Gi` what they mean in
/// Kubernetes.
Result<int64_t> parse_bytes(std::string_view text);

/// A whole number. k is a thousand, m a million, and g or b a billion.
Result<uint64_t> parse_count(std::string_view text);
/// As parse_count(), for rates and other numbers that needn't be whole.
Result<double> parse_fractional_count(std::string_view text);

struct DurationRules {
    /// Otherwise a number without a unit is refused.
    bool defaults_to_seconds = false;
    /// Otherwise `1M` is refused, because other programs read it as a month. `1H30M` is clear, and passes.
    bool capital_m_is_minutes = false;
};

/// A sum of numbers with the units ms, s, m, h, d and w, or with their names: `1h30m`, "an hour and 5
/// minutes". The result is rounded to milliseconds. Months and years are refused, because their lengths vary.
Result<int64_t> parse_duration_ms(std::string_view text, DurationRules rules = {});

}  // namespace torc
