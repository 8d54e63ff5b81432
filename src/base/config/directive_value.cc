#include "base/config/directive_value.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <charconv>
#include <cstdlib>
#include <filesystem>
#include <limits>
#include <optional>
#include <vector>

#include "base/config/config_file.h"
#include "base/config/key_policy.h"
#include "base/memory/machine_limits.h"
#include "base/text/ascii.h"
#include "base/text/quantity.h"
#include "base/text/split.h"

namespace torc {
namespace {

using Kind = Directive::Kind;
using Words = std::span<const std::string>;

std::unexpected<Error> invalid(std::string text) {
    return fail(ErrorKind::invalid, std::move(text));
}

// Strict, as Redis: no sign but '-', no leading zeros, no spaces.
std::optional<int64_t> parse_number(std::string_view text) {
    const std::string_view digits = text.substr(text.starts_with('-') ? 1 : 0);
    if (digits.empty() || (digits[0] == '0' && text.size() > 1)) return std::nullopt;
    return parse_digits<int64_t>(text);
}

// Where redis-server is lenient: a '+' and leading zeros pass, and no digits at all are 0.
std::optional<int64_t> parse_loose_number(const std::string& text, int base = 10) {
    char* end = nullptr;
    const int64_t value = std::strtoll(text.c_str(), &end, base);
    return end == text.c_str() + text.size() ? std::optional(value) : std::nullopt;
}

// No digits are 0. redis-server's sizes are unsigned; one that doesn't fit here is never reached either.
std::optional<int64_t> parse_size(std::string_view text) {
    const size_t digits = std::min(text.find_first_not_of("0123456789"), text.size());
    int64_t bytes = 0;
    const bool has_known_unit = parse_memory(fmt::format("0{}", text.substr(digits)), bytes);
    if (!has_known_unit) return std::nullopt;
    return digits == 0 || parse_memory(text, bytes) ? bytes : std::numeric_limits<int64_t>::max();
}

std::string join(Words words) {
    return fmt::format("{}", fmt::join(words, " "));
}

Result<std::string> in_bounds(const Directive& directive, int64_t value) {
    if (directive.is_clipped) {
        // What lies far outside is a mistake, not a wish for the most that is possible.
        if (value < 0 || value > std::numeric_limits<int32_t>::max())
            return invalid(fmt::format("argument must be between 0 and {} inclusive",
                                       std::numeric_limits<int32_t>::max()));
        value = std::clamp(value, directive.min, directive.max);
    }
    if (value < directive.min || value > directive.max)
        return invalid(
            fmt::format("argument must be between {} and {} inclusive", directive.min, directive.max));
    return fmt::to_string(value);
}

Result<std::string> accept_number(const Directive& directive, std::string_view word) {
    const auto value = parse_number(word);
    if (!value) return invalid("argument couldn't be parsed into an integer");
    return in_bounds(directive, *value);
}

Result<std::string> accept_memory(const Directive& directive, std::string_view word) {
    if (directive.kind == Kind::memory_or_percent && word.ends_with('%')) {
        const auto percent = parse_number(word.substr(0, word.size() - 1));
        if (!percent || *percent < 0) return invalid("argument must be a memory or percent value");
        if (*percent > 100) return invalid("percentage argument must be less or equal to 100");
        return fmt::format("{}%", *percent);
    }
    if (directive.min < 0 && word.starts_with('-')) return accept_number(directive, word);
    const auto bytes = parse_size(word);
    if (!bytes)
        return invalid(directive.kind == Kind::memory ? "argument must be a memory value"
                                                      : "argument must be a memory or percent value");
    return in_bounds(directive, *bytes);
}

Result<std::string> accept_duration(const Directive& directive, std::string_view word) {
    constexpr int64_t kCenturyMs = int64_t{36'500} * 86'400'000;
    const auto ms = parse_duration_ms(word, {.defaults_to_seconds = true, .capital_m_is_minutes = true});
    if (!ms || *ms > kCenturyMs) return invalid("argument must be a time such as 90, 10m, 1h or 7d");
    return in_bounds(directive, (*ms + 999) / 1000);
}

Result<std::string> accept_octal(const Directive& directive, const std::string& word) {
    const auto value = parse_loose_number(word, 8);
    if (!value) return invalid("argument couldn't be parsed as an octal number");
    if (*value < directive.min || *value > directive.max)
        return invalid(
            fmt::format("argument must be between {:o} and {:o} inclusive", directive.min, directive.max));
    return fmt::format("{:o}", *value);
}

const Choice* find_choice(const Directive& directive, std::string_view word) {
    const auto found = std::ranges::find_if(
        directive.allowed, [word](const Choice& choice) { return word_is(choice.word, word); });
    return found == directive.allowed.end() ? nullptr : &*found;
}

Result<std::string> accept_choices(const Directive& directive, Words words) {
    // In the order of the table, each once, however they were written.
    std::string canonical;
    for (const Choice& choice : directive.allowed) {
        if (std::ranges::none_of(words, [&](const auto& word) { return word_is(word, choice.word); }))
            continue;
        if (!canonical.empty()) canonical += ' ';
        canonical += choice.word;
    }
    const bool all_known =
        std::ranges::all_of(words, [&](const auto& word) { return find_choice(directive, word) != nullptr; });
    if (!all_known || words.empty()) {
        std::vector<std::string_view> known;
        for (const Choice& choice : directive.allowed)
            if (choice.is_offered) known.push_back(choice.word);
        return invalid(fmt::format("argument(s) must be one of the following: {}", fmt::join(known, ", ")));
    }
    return canonical;
}

Result<std::string> accept_save_points(Words words, std::string_view current, bool again) {
    if (words.empty() || (words.size() == 1 && words[0].empty())) return std::string();
    if (words.size() % 2 != 0) return invalid("Invalid save parameters");
    std::string points(again ? current : "");
    for (size_t i = 0; i < words.size(); i += 2) {
        const auto seconds = parse_loose_number(words[i]);
        const auto changes = parse_loose_number(words[i + 1]);
        if (!seconds || *seconds < 1 || !changes || *changes < 0) return invalid("Invalid save parameters");
        points += fmt::format("{}{} {}", points.empty() ? "" : " ", *seconds, *changes);
    }
    return points;
}

// "normal 0 0 0 slave 268435456 67108864 60 pubsub ..." in this order; "replica" is another word for slave.
constexpr std::array<std::string_view, 3> kClientClasses = {"normal", "slave", "pubsub"};

Result<std::string> accept_output_limits(Words words, std::string_view current) {
    if (words.empty() || words.size() % 4 != 0)
        return invalid("Wrong number of arguments in buffer limit configuration.");
    std::vector<std::string> limits = words_in(current);
    for (size_t i = 0; i < words.size(); i += 4) {
        const std::string_view name = word_is(words[i], "replica") ? "slave" : std::string_view(words[i]);
        const auto found = std::ranges::find_if(
            kClientClasses, [name](std::string_view known) { return word_is(name, known); });
        if (found == kClientClasses.end())
            return invalid("Invalid client class specified in buffer limit configuration.");
        const auto hard = parse_size(words[i + 1]);
        const auto soft = parse_size(words[i + 2]);
        const auto seconds = parse_loose_number(words[i + 3]);
        if (!hard || !soft || !seconds || *seconds < 0)
            return invalid("Error in hard, soft or soft_seconds setting in buffer limit configuration.");
        const auto at = static_cast<size_t>(found - kClientClasses.begin()) * 4;
        limits[at + 1] = fmt::to_string(*hard);
        limits[at + 2] = fmt::to_string(*soft);
        limits[at + 3] = fmt::to_string(std::min<int64_t>(*seconds, std::numeric_limits<int32_t>::max()));
    }
    return join(limits);
}

Result<std::string> accept_keyspace_events(std::string_view letters) {
    constexpr std::string_view kClasses = "g$lshzxetdn";
    constexpr std::string_view kInAll = "g$lshzxetd";
    constexpr std::string_view others = "KEmaocSTIVbpr";
    std::string given;
    for (const char c : letters) {
        if (c == 'A')
            given += kInAll;
        else if (kClasses.find(c) != std::string_view::npos || others.contains(c))
            given += c;
        else
            return invalid("Invalid event class character. Use 'Ag$lshzxeKEtmdn'.");
    }
    const auto has = [&given](char c) { return given.find(c) != std::string::npos; };
    std::string canonical;
    if (std::ranges::all_of(kInAll, has)) {
        canonical = "A";
    } else {
        for (const char c : kClasses)
            if (has(c)) canonical += c;
    }
    for (const char c : others)
        if (has(c)) canonical += c;
    if (canonical[0] == 'A' && has('n'))
        canonical += 'n';  // redis-server doesn't show it there, and forgets it so
    return canonical;
}

Result<std::string> accept_fraction(std::string_view word) {
    double value = 0;
    const auto [end, error] = std::from_chars(word.data(), word.data() + word.size(), value);
    if (error == std::errc() && end == word.data() + word.size() && value > 0 && value < 1) return std::string(word);
    return invalid("argument must be a number above 0 and below 1");
}

Result<std::string> accept_percentiles(Words words) {
    std::vector<std::string> canonical;
    for (const std::string& word : words) {
        if (word.empty() && words.size() == 1) break;
        char* end = nullptr;
        const double value = std::strtod(word.c_str(), &end);
        if (word.empty() || *end != '\0')
            return invalid("Invalid latency-tracking-info-percentiles parameters");
        if (!(value >= 0 && value <= 100))
            return invalid("latency-tracking-info-percentiles parameters should sit between [0.0,100.0]");
        canonical.push_back(fmt::format("{:.10g}", value));
    }
    return join(canonical);
}

Result<std::string> accept_oom_scores(Words words) {
    if (words.size() != 3) return invalid("wrong number of arguments");
    for (const std::string& word : words) {
        const auto value = parse_loose_number(word);
        if (!value || *value < -2000 || *value > 2000)
            return invalid("Invalid oom-score-adj-values, elements must be between -2000 and 2000.");
    }
    return join(words);
}

Result<std::string> accept_key_policies(Words words, std::string_view current, bool again) {
    std::vector<std::string> all;
    if (again) all = split_config_words(current).value_or(all);
    all.insert(all.end(), words.begin(), words.end());
    const auto policies = KeyPolicies::parse(all);
    if (!policies) return fail(policies.error());
    return policies->text();
}

/// Lines add up from wherever they come: a user on the command line must not undo the file's passwords. Each
/// is split again by who reads it.
std::string with_line(std::string_view lines, Words words) {
    if (join(words).empty()) return std::string(lines);
    std::vector<std::string> quoted;
    for (const std::string& word : words) quoted.push_back(quote_config_word(word));
    return fmt::format("{}{}{}", lines, lines.empty() ? "" : "\n", join(quoted));
}

Result<std::string> accept_source(Words words) {
    const std::string source = join(words);
    if (source.empty() || word_is(source, "no one")) return std::string();
    const auto port = words.size() == 2 ? parse_loose_number(words[1]) : std::nullopt;
    if (!port || *port < 0 || *port > 65535) return invalid("argument must be a host and a port, or 'no one'");
    return fmt::format("{} {}", words[0], *port);
}

Result<std::string> accept_path(std::string_view word) {
    std::error_code error;
    const auto absolute = std::filesystem::absolute(word, error);
    if (error || word.empty()) return invalid(fmt::format("'{}' is not a usable path", word));
    std::string path = absolute.lexically_normal().string();
    if (path.size() > 1 && path.ends_with('/')) path.pop_back();
    return path;
}

void publish_output_limits(std::string_view canonical, LiveSettings& live) {
    const std::vector<std::string> limits = words_in(canonical);
    OutputLimit* const classes[] = {&live.output_normal, &live.output_replica, &live.output_pubsub};
    for (size_t i = 0; i < kClientClasses.size(); ++i) {
        classes[i]->hard_bytes = *parse_number(limits[i * 4 + 1]);
        classes[i]->soft_bytes = *parse_number(limits[i * 4 + 2]);
        classes[i]->soft_seconds = *parse_number(limits[i * 4 + 3]);
    }
}

}  // namespace

bool parse_memory(std::string_view text, int64_t& bytes) {
    struct Unit {
        std::string_view word;
        int64_t factor;
    };
    constexpr Unit kUnits[] = {{"", 1},          {"b", 1},        {"k", 1000},          {"kb", 1024},
                               {"m", 1'000'000}, {"mb", 1 << 20}, {"g", 1'000'000'000}, {"gb", 1 << 30}};
    const size_t digits = std::min(text.find_first_not_of("0123456789"), text.size());
    int64_t value = 0;
    if (digits == 0) return false;
    if (std::from_chars(text.data(), text.data() + digits, value).ec != std::errc{}) return false;
    for (const Unit& unit : kUnits)
        if (word_is(text.substr(digits), unit.word))
            return !__builtin_mul_overflow(value, unit.factor, &bytes);
    return false;
}

std::string warning_about_value(const Directive& directive, Words words) {
    if (directive.kind != Kind::duration) return {};
    const auto strict = parse_duration_ms(words[0], {.defaults_to_seconds = true});
    if (strict) return {};
    return fmt::format("{} reads M as minutes. {}", directive.name, strict.error().message);
}

bool takes_many_words(const Directive& directive) {
    switch (directive.kind) {
        case Kind::choices:
        case Kind::words:
        case Kind::save_points:
        case Kind::output_limits:
        case Kind::percentiles:
        case Kind::oom_score_values:
        case Kind::users:
        case Kind::source:
        case Kind::key_policies:
            return true;
        default:
            return false;
    }
}

Result<std::string> accept_value(const Directive& directive, Words words, std::string_view current,
                                 bool again) {
    if (!takes_many_words(directive) && words.size() != 1) return invalid("wrong number of arguments");
    switch (directive.kind) {
        case Kind::yes_no:
            if (word_is(words[0], "yes")) return std::string("yes");
            if (word_is(words[0], "no")) return std::string("no");
            return invalid("argument must be 'yes' or 'no'");
        case Kind::integer:
            return accept_number(directive, words[0]);
        case Kind::memory:
        case Kind::memory_or_percent:
            return accept_memory(directive, words[0]);
        case Kind::duration:
            return accept_duration(directive, words[0]);
        case Kind::octal:
            return accept_octal(directive, words[0]);
        case Kind::choice:
        case Kind::choices:
            return accept_choices(directive, words);
        case Kind::text:
            return words[0];
        case Kind::path:
            return accept_path(words[0]);
        case Kind::words:
            return join(words);
        case Kind::save_points:
            return accept_save_points(words, current, again);
        case Kind::output_limits:
            return accept_output_limits(words, current);
        case Kind::keyspace_events:
            return accept_keyspace_events(words[0]);
        case Kind::fraction:
            return accept_fraction(words[0]);
        case Kind::percentiles:
            return accept_percentiles(words);
        case Kind::oom_score_values:
            return accept_oom_scores(words);
        case Kind::users:
            return with_line(current, words);
        case Kind::source:
            return accept_source(words);
        case Kind::key_policies:
            return accept_key_policies(words, current, again);
    }
    return invalid("wrong number of arguments");
}

void publish_value(const Directive& directive, std::string_view canonical, LiveSettings& live) {
    if (directive.kind == Kind::output_limits) publish_output_limits(canonical, live);
    if (const auto* flag = std::get_if<std::atomic<bool> LiveSettings::*>(&directive.live_field))
        live.*(*flag) = canonical == "yes";
    if (const auto* number = std::get_if<std::atomic<int> LiveSettings::*>(&directive.live_field))
        live.*(*number) = find_choice(directive, canonical)->number;
    if (const auto* number = std::get_if<std::atomic<int64_t> LiveSettings::*>(&directive.live_field))
        live.*(*number) = canonical.ends_with('%') ? -*parse_number(canonical.substr(0, canonical.size() - 1))
                                                   : *parse_number(canonical);
    // Zero threads stand for one per processor that the process may use.
    if (directive.name == "io-threads" && live.io_threads == 0)
        live.io_threads = std::clamp<int64_t>(static_cast<int64_t>(usable_processors()), 1, directive.max);
}

}  // namespace torc
