#include "tools/quantity_arguments.h"

#include <fmt/format.h>

#include <limits>
#include <string>
#include <utility>

namespace torc {
namespace {

std::string duration_bound_text(int64_t ms) {
    constexpr std::pair<char, int64_t> kUnits[] = {{'d', 86'400'000}, {'h', 3'600'000}, {'s', 1000}};
    if (ms == 0) return "0";
    for (const auto& [unit, unit_ms] : kUnits)
        if (ms % unit_ms == 0) return fmt::format("{}{}", ms / unit_ms, unit);
    return fmt::format("{}ms", ms);
}

template <class Number>
std::string bounds_text(Number min, Number max) {
    if (max == std::numeric_limits<Number>::max()) return fmt::format("{} or more", min);
    return fmt::format("{} to {}", min, max);
}

template <class Number>
Result<Number> bounded_argument(std::string_view name, std::string_view text, const Result<Number>& parsed,
                                Number min, Number max, const std::string& wanted) {
    if (parsed && *parsed >= min && *parsed <= max) return parsed;
    const std::string problem = parsed ? fmt::format("{:?} is out of range", text) : parsed.error().message;
    return fail(ErrorKind::invalid, fmt::format("{} takes {}; {}", name, wanted, problem));
}

}  // namespace

Result<int64_t> size_argument(std::string_view name, std::string_view text, int64_t min_bytes,
                              int64_t max_bytes) {
    return bounded_argument(name, text, parse_bytes(text), min_bytes, max_bytes,
                            fmt::format("a size, {} bytes", bounds_text(min_bytes, max_bytes)));
}

Result<uint64_t> count_argument(std::string_view name, std::string_view text, uint64_t min, uint64_t max) {
    return bounded_argument(name, text, parse_count(text), min, max, "a number, " + bounds_text(min, max));
}

Result<double> number_argument(std::string_view name, std::string_view text, double min, double max) {
    return bounded_argument(name, text, parse_fractional_count(text), min, max,
                            "a number, " + bounds_text(min, max));
}

Result<double> percent_argument(std::string_view name, std::string_view text, double max_percent) {
    const auto parsed = parse_fractional_count(text.substr(0, text.size() - (text.ends_with('%') ? 1 : 0)));
    const auto percent = bounded_argument(name, text, parsed, 0.0, max_percent,
                                          "a percentage, " + bounds_text(0.0, max_percent));
    return percent ? *percent / 100 : percent;
}

Result<int64_t> duration_argument(std::string_view name, std::string_view text, int64_t min_ms,
                                  int64_t max_ms, DurationRules rules) {
    return bounded_argument(
        name, text, parse_duration_ms(text, rules), min_ms, max_ms,
        fmt::format("{}, {} to {}",
                    rules.defaults_to_seconds ? "a number of seconds or a duration" : "a duration",
                    duration_bound_text(min_ms), duration_bound_text(max_ms)));
}

}  // namespace torc
