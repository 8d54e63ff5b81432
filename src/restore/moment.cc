#include "restore/moment.h"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <cstdlib>
#include <ctime>
#include <optional>
#include <set>

namespace torc {
namespace {

constexpr int64_t kSecondMs = 1000, kMinuteMs = 60 * kSecondMs, kHourMs = 60 * kMinuteMs;
constexpr int64_t kDayMs = 24 * kHourMs;
constexpr int64_t kLatestMs = (int64_t{1} << 47) - 1;

struct TimeUnit {
    std::string_view name;
    int64_t ms;
};
constexpr TimeUnit kTimeUnits[] = {
    {"ms", 1},         {"millisecond", 1}, {"s", kSecondMs},      {"sec", kSecondMs}, {"second", kSecondMs},
    {"m", kMinuteMs},  {"min", kMinuteMs}, {"minute", kMinuteMs}, {"h", kHourMs},     {"hr", kHourMs},
    {"hour", kHourMs}, {"d", kDayMs},      {"day", kDayMs},       {"w", 7 * kDayMs},  {"week", 7 * kDayMs}};

/// Text in lower case that is consumed from the left.
class TimeReader {
  public:
    explicit TimeReader(std::string_view text) : rest_(text) {}

    bool at_end() const { return rest_.empty(); }
    bool take(std::string_view word) {
        if (!rest_.starts_with(word)) return false;
        rest_.remove_prefix(word.size());
        return true;
    }
    void skip_spaces() { span_of(" ", rest_.size()); }
    std::string_view letters() { return span_of("abcdefghijklmnopqrstuvwxyz", rest_.size()); }
    std::string_view digits(size_t most = SIZE_MAX) { return span_of("0123456789", most); }
    /// Returns -1 unless there are at least `least` digits. `most` is below 19.
    int64_t number(size_t least, size_t most) {
        const std::string_view text = digits(most);
        int64_t value = -1;
        if (text.size() >= least) std::from_chars(text.data(), text.data() + text.size(), value);
        return value;
    }
    /// Takes a decimal point and its digits, if they come next.
    int64_t thousandths() {
        if (!take(".")) return 0;
        std::string text(digits());
        text.resize(3, '0');
        return TimeReader(text).number(3, 3);
    }

  private:
    std::string_view span_of(std::string_view characters, size_t most) {
        const std::string_view span = rest_.substr(0, std::min(most, rest_.find_first_not_of(characters)));
        rest_.remove_prefix(span.size());
        return span;
    }

    std::string_view rest_;
};

/// Such as "1h30m ago" or "an hour and 5 minutes ago".
std::optional<int64_t> parse_age_ms(std::string_view text) {
    if (!text.ends_with(" ago")) return std::nullopt;
    TimeReader reader(text.substr(0, text.size() - 4));
    int64_t sum = 0;
    do {
        const int64_t count = reader.take("an ") || reader.take("a ") ? 1 : reader.number(1, 9);
        const int64_t fraction = reader.thousandths();
        reader.skip_spaces();
        const std::string_view word = reader.letters();
        const auto* const unit = std::ranges::find_if(kTimeUnits, [&](const TimeUnit& each) {
            return word == each.name || (each.name.size() > 1 && word == std::string(each.name) + "s");
        });
        if (count < 0 || unit == std::end(kTimeUnits) || sum > kLatestMs) return std::nullopt;
        sum += count * unit->ms + fraction * unit->ms / 1000;
        reader.skip_spaces();
        reader.take("and ");
    } while (!reader.at_end());
    return sum;
}

/// Ten digits are seconds, and thirteen are milliseconds.
std::optional<int64_t> parse_unix_ms(std::string_view text) {
    TimeReader reader(text);
    reader.take("@");
    TimeReader as_ms = reader;
    if (const int64_t ms = as_ms.number(13, 13); ms >= 0 && as_ms.at_end()) return ms;
    const int64_t seconds = reader.number(10, 10);
    const int64_t fraction = reader.thousandths();
    if (seconds < 0 || !reader.at_end()) return std::nullopt;
    return seconds * kSecondMs + fraction;
}

std::optional<std::chrono::sys_days> take_date(TimeReader& reader) {
    TimeReader date = reader;
    const int64_t year = date.number(4, 4);
    date.take("-");
    const int64_t month = date.number(2, 2);
    date.take("-");
    const int64_t day = date.number(2, 2);
    if (year < 0 || month < 0 || day < 0) return std::nullopt;
    const std::chrono::year_month_day whole{std::chrono::year(static_cast<int>(year)),
                                            std::chrono::month(static_cast<unsigned>(month)),
                                            std::chrono::day(static_cast<unsigned>(day))};
    if (!whole.ok()) return std::nullopt;
    reader = date;
    return std::chrono::sys_days(whole);
}

/// Returns milliseconds since midnight. `is_compact`: colons may be left out, as after the T of ISO 8601.
std::optional<int64_t> take_time_of_day(TimeReader& reader, bool is_compact) {
    int64_t hour = reader.number(1, 2), minute = 0, second = 0;
    const auto take_part = [&](int64_t& into) {
        TimeReader part = reader;
        if (!part.take(":") && !is_compact) return false;
        const int64_t value = part.number(2, 2);
        if (value < 0) return false;
        into = value;
        reader = part;
        return true;
    };
    const bool has_minute = take_part(minute);
    const int64_t ms = has_minute && take_part(second) ? reader.thousandths() : 0;
    reader.skip_spaces();
    if (const bool is_pm = reader.take("pm"); is_pm || reader.take("am")) {
        if (hour < 1 || hour > 12) return std::nullopt;
        hour = hour % 12 + (is_pm ? 12 : 0);
    } else if (!has_minute) {
        return std::nullopt;
    }
    if (hour < 0 || hour > 23 || minute > 59 || second > 59) return std::nullopt;
    return hour * kHourMs + minute * kMinuteMs + second * kSecondMs + ms;
}

/// Returns the zone's offset from UTC. Takes nothing unless all the rest is a zone.
std::optional<int64_t> take_zone_ms(TimeReader& reader) {
    TimeReader zone = reader;
    const bool is_named = zone.take("z") || zone.take("utc") || zone.take("gmt");
    int64_t offset = 0;
    if (const bool is_west = zone.take("-"); is_west || zone.take("+")) {
        const int64_t hours = zone.number(1, 2);
        const int64_t minutes = zone.take(":") || !zone.at_end() ? zone.number(2, 2) : 0;
        if (hours < 0 || hours > 14 || minutes < 0 || minutes > 59) return std::nullopt;
        offset = (is_west ? -1 : 1) * (hours * kHourMs + minutes * kMinuteMs);
    } else if (!is_named) {
        return std::nullopt;
    }
    if (!zone.at_end()) return std::nullopt;
    reader = zone;
    return offset;
}

int64_t local_offset_ms(int64_t ms) {
    const std::time_t seconds = ms / kSecondMs;
    std::tm local{};
    ::tzset();
    ::localtime_r(&seconds, &local);
    return local.tm_gmtoff * kSecondMs;
}

/// `shown_ms`: what a local clock shows, counted as if it were UTC.
Result<int64_t> utc_of_local(int64_t shown_ms, std::string_view text) {
    std::set<int64_t> matches;
    for (const int64_t near_ms : {shown_ms - kDayMs, shown_ms + kDayMs}) {
        const int64_t offset = local_offset_ms(near_ms);
        if (local_offset_ms(shown_ms - offset) == offset) matches.insert(shown_ms - offset);
    }
    if (matches.size() == 1) return *matches.begin();
    return fail(
        ErrorKind::invalid,
        fmt::format("{:?} {} in the local zone, because the clocks were changed; add the offset, as in "
                    "+02:00",
                    text, matches.empty() ? "doesn't exist" : "occurs twice"));
}

std::unexpected<Error> not_a_time(std::string_view text) {
    return fail(
        ErrorKind::invalid,
        fmt::format("{:?} is not a time. Examples: 2026-03-01T14:02:00Z, \"2026-03-01 14:02\", 14:02, "
                    "\"yesterday 14:02\", \"10 minutes ago\"",
                    text));
}

Result<int64_t> parse_calendar_ms(std::string_view text, int64_t now_ms) {
    TimeReader reader(text);
    const auto date = take_date(reader);
    const bool is_yesterday = !date && reader.take("yesterday");
    if (!date && !is_yesterday) reader.take("today");
    const bool is_compact = date && reader.take("t");
    reader.skip_spaces();
    reader.take("at ");
    const auto time_ms = date && !is_compact && reader.at_end() ? 0 : take_time_of_day(reader, is_compact);
    reader.skip_spaces();
    const auto zone_ms = take_zone_ms(reader);
    if (!time_ms || !reader.at_end()) return not_a_time(text);
    const int64_t today = (now_ms + zone_ms.value_or(local_offset_ms(now_ms))) / kDayMs;
    const int64_t day = date ? date->time_since_epoch().count() : today - (is_yesterday ? 1 : 0);
    const int64_t shown_ms = day * kDayMs + *time_ms;
    return zone_ms ? shown_ms - *zone_ms : utc_of_local(shown_ms, text);
}

Result<int64_t> parse_time_ms(std::string_view text, int64_t now_ms) {
    if (text == "now") return now_ms;
    if (const auto age_ms = parse_age_ms(text)) return now_ms - *age_ms;
    if (const auto ms = parse_unix_ms(text)) return *ms;
    return parse_calendar_ms(text, now_ms);
}

}  // namespace

Result<Lsn> parse_moment(std::string_view text, int64_t now_ms) {
    std::string lower(text);
    for (char& c : lower)
        if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
    lower.erase(lower.find_last_not_of(' ') + 1);
    lower.erase(0, lower.find_first_not_of(' '));
    if (TimeReader reader(lower); reader.take("lsn:")) {
        const int64_t lsn = reader.number(1, 18);
        if (lsn < 0 || !reader.at_end()) return not_a_time(text);
        return static_cast<Lsn>(lsn);
    }
    const auto ms = parse_time_ms(lower, now_ms);
    if (!ms) return fail(ms.error());
    if (*ms < 0 || *ms > kLatestMs)
        return fail(ErrorKind::invalid, fmt::format("{:?} is out of range", text));
    return lsn_at_end_of(*ms);
}

std::string time_text(int64_t ms) {
    const int64_t offset = local_offset_ms(ms);
    const int64_t minutes = std::abs(offset) / kMinuteMs;
    const std::string zone =
        offset == 0 ? "Z" : fmt::format("{}{:02}:{:02}", offset < 0 ? '-' : '+', minutes / 60, minutes % 60);
    const std::time_t shown = (ms + offset) / kSecondMs;
    return fmt::format("{:%Y-%m-%dT%H:%M:%S}.{:03}{}", fmt::gmtime(shown), ms % kSecondMs, zone);
}

}  // namespace torc
