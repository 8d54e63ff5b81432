#include "base/text/quantity.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/text/ascii.h"

namespace torc {
namespace quantity_cc {
namespace {

/// Holds every 64-bit integer exactly.
using Amount = long double;
constexpr Amount kSignedLimit = 0x1p63L, kUnsignedLimit = 0x1p64L;

struct Unit {
    std::string_view name;
    int64_t factor;
};

constexpr Unit kCountUnits[] = {
    {"", 1}, {"k", 1000}, {"m", 1'000'000}, {"g", 1'000'000'000}, {"b", 1'000'000'000}};

constexpr int64_t kSecond = 1000, kMinute = 60 * kSecond, kHour = 60 * kMinute, kDay = 24 * kHour;
constexpr Unit kDurationUnits[] = {
    {"ms", 1},       {"millisecond", 1}, {"s", kSecond},      {"sec", kSecond}, {"second", kSecond},
    {"m", kMinute},  {"min", kMinute},   {"minute", kMinute}, {"h", kHour},     {"hr", kHour},
    {"hour", kHour}, {"d", kDay},        {"day", kDay},       {"w", 7 * kDay},  {"week", 7 * kDay}};
/// In days. They only serve to suggest another spelling.
constexpr Unit kCalendarUnits[] = {{"mo", 30}, {"month", 30}, {"y", 365}, {"yr", 365}, {"year", 365}};

/// A number and the letters behind it, in their own case.
struct Term {
    Amount number = 0;
    std::string_view unit;
};

std::unexpected<Error> refuse(std::string_view text, std::string_view problem) {
    return fail(ErrorKind::invalid, fmt::format("{:?} {}", text, problem));
}

void skip_spaces(std::string_view& rest) {
    rest.remove_prefix(std::min(rest.find_first_not_of(' '), rest.size()));
}

bool take_word(std::string_view& rest, std::string_view word) {
    if (!word_is(rest.substr(0, word.size()), word)) return false;
    rest.remove_prefix(word.size());
    return true;
}

std::string_view take_unit(std::string_view& rest) {
    const auto is_letter = [](char c) { return lower_case(c) >= 'a' && lower_case(c) <= 'z'; };
    skip_spaces(rest);
    const std::string_view unit(rest.begin(), std::ranges::find_if_not(rest, is_letter));
    rest.remove_prefix(unit.size());
    skip_spaces(rest);
    return unit;
}

std::optional<Term> take_term(std::string_view& rest) {
    const std::string terminated(rest);
    char* end = nullptr;
    const Amount number = std::strtold(terminated.c_str(), &end);
    if (end == terminated.c_str() || !std::isfinite(number) || number < 0) return std::nullopt;
    rest.remove_prefix(static_cast<size_t>(end - terminated.c_str()));
    return Term{number, take_unit(rest)};
}

std::optional<Term> only_term(std::string_view text) {
    const auto term = take_term(text);
    return text.empty() ? term : std::nullopt;
}

/// A name of several letters may also be in the plural.
std::optional<int64_t> factor_of(std::string_view word, std::span<const Unit> units) {
    for (const Unit& unit : units)
        if (word_is(word, unit.name) || (unit.name.size() > 1 && word_is(word, std::string(unit.name) + "s")))
            return unit.factor;
    return std::nullopt;
}

std::optional<int64_t> bytes_per_unit(const std::string& unit) {
    if (unit.empty() || unit == "b") return 1;
    const size_t power = std::string_view("kmgtp").find(unit[0]);
    const std::string suffix = unit.substr(1);
    const bool is_binary = suffix == "b" || suffix == "i" || suffix == "ib";
    if (power == std::string_view::npos || (!is_binary && !suffix.empty())) return std::nullopt;
    int64_t bytes = 1;
    for (size_t i = 0; i <= power; ++i) bytes *= is_binary ? 1024 : 1000;
    return bytes;
}

Result<int64_t> rounded(std::string_view text, Amount amount) {
    if (std::round(amount) >= kSignedLimit) return refuse(text, "is out of range");
    return std::llround(amount);
}

/// Allows for the binary rounding of a decimal fraction, as in 1.1k.
bool is_whole(Amount amount) {
    return std::abs(amount - std::round(amount)) <= amount * 1e-18L;
}

Result<Amount> read_count(std::string_view text) {
    const auto term = only_term(text);
    const auto factor = term ? factor_of(term->unit, kCountUnits) : std::nullopt;
    if (!factor) return refuse(text, "is not a number such as 500, 100k or 1.5m");
    if (term->number * *factor >= kUnsignedLimit - 0.5L) return refuse(text, "is out of range");
    return term->number * *factor;
}

/// Returns no terms if the text is malformed.
std::vector<Term> duration_terms(std::string_view rest) {
    std::vector<Term> terms;
    do {
        const bool is_one = take_word(rest, "an ") || take_word(rest, "a ");
        const auto term = is_one ? Term{1, take_unit(rest)} : take_term(rest);
        if (!term) return {};
        terms.push_back(*term);
        take_word(rest, "and ");
    } while (!rest.empty());
    return terms;
}

/// Months would stand first, and not directly before seconds.
bool may_mean_months(const std::vector<Term>& terms) {
    return terms[0].unit == "M" && (terms.size() == 1 || factor_of(terms[1].unit, kDurationUnits) != kSecond);
}

Result<Amount> term_ms(std::string_view text, const Term& term) {
    if (const auto ms = factor_of(term.unit, kDurationUnits)) return term.number * *ms;
    const auto number = static_cast<double>(term.number);
    if (term.unit.empty())
        return refuse(text, fmt::format("lacks a unit: write {0}s, {0}m, {0}h, {0}d or {0}w", number));
    if (const auto days = factor_of(term.unit, kCalendarUnits))
        return refuse(text, fmt::format("has no fixed length: write days, such as {}d",
                                        number * static_cast<double>(*days)));
    return refuse(text, "has an unknown unit: use ms, s, m, h, d or w");
}

}  // namespace
}  // namespace quantity_cc

Result<int64_t> parse_bytes(std::string_view text) {
    const auto term = quantity_cc::only_term(text);
    const auto factor = term ? quantity_cc::bytes_per_unit(lower_case(term->unit)) : std::nullopt;
    if (!factor || (*factor == 1 && !quantity_cc::is_whole(term->number)))
        return quantity_cc::refuse(text, "is not a size such as 512mb, 1.5gb or 4Gi");
    return quantity_cc::rounded(text, term->number * *factor);
}

Result<uint64_t> parse_count(std::string_view text) {
    const auto count = quantity_cc::read_count(text);
    if (!count) return fail(count.error());
    if (!quantity_cc::is_whole(*count)) return quantity_cc::refuse(text, "is not a whole number");
    return static_cast<uint64_t>(std::round(*count));
}

Result<double> parse_fractional_count(std::string_view text) {
    const auto count = quantity_cc::read_count(text);
    if (!count) return fail(count.error());
    return static_cast<double>(*count);
}

Result<int64_t> parse_duration_ms(std::string_view text, DurationRules rules) {
    auto terms = quantity_cc::duration_terms(text);
    if (terms.empty()) return quantity_cc::refuse(text, "is not a duration such as 30s, 1h30m or 7d");
    if (rules.defaults_to_seconds && terms.size() == 1 && terms[0].unit.empty()) terms[0].unit = "s";
    if (!rules.capital_m_is_minutes && quantity_cc::may_mean_months(terms)) {
        const auto number = static_cast<double>(terms[0].number);
        return quantity_cc::refuse(
            text, fmt::format("is ambiguous: write {}m for minutes, or {}d for months", number, number * 30));
    }
    long double sum_ms = 0;
    for (const auto& term : terms) {
        const auto ms = quantity_cc::term_ms(text, term);
        if (!ms) return fail(ms.error());
        sum_ms += *ms;
    }
    return quantity_cc::rounded(text, sum_ms);
}

}  // namespace torc
