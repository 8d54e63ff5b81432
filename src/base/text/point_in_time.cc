#include "base/text/point_in_time.h"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <cstdlib>
#include <ctime>
#include <optional>
#include <span>
#include <vector>

#include "base/text/ascii.h"
#include "base/text/quantity.h"
#include "base/text/time_zone.h"

namespace torc {
namespace {

constexpr int64_t kSecondMs = 1000, kMinuteMs = 60 * kSecondMs, kHourMs = 60 * kMinuteMs;
constexpr int64_t kDayMs = 24 * kHourMs;
constexpr int64_t kLatestMs = (int64_t{1} << 47) - 1;

constexpr std::string_view kMonthNames[] = {"january",   "february", "march",    "april",
                                            "may",       "june",     "july",     "august",
                                            "september", "october",  "november", "december"};
constexpr std::string_view kWeekdayNames[] = {"sunday",   "monday", "tuesday", "wednesday",
                                              "thursday", "friday", "saturday"};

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
    void skip_separators() { span_of(" ,", rest_.size()); }
    std::string_view letters() { return span_of("abcdefghijklmnopqrstuvwxyz", rest_.size()); }
    std::string_view digits(size_t max_size = SIZE_MAX) { return span_of("0123456789", max_size); }
    /// Returns -1 unless there are at least `min_size` digits. `max_size` is below 19.
    int64_t number(size_t min_size, size_t max_size) {
        const std::string_view text = digits(max_size);
        int64_t value = -1;
        if (text.size() >= min_size) std::from_chars(text.data(), text.data() + text.size(), value);
        return value;
    }
    /// Takes a decimal point or comma and its digits, if they come next.
    int64_t thousandths() {
        if (!take(".") && !take(",")) return 0;
        std::string text(digits());
        text.resize(3, '0');
        return TimeReader(text).number(3, 3);
    }

  private:
    std::string_view span_of(std::string_view characters, size_t max_size) {
        const std::string_view span =
            rest_.substr(0, std::min(max_size, rest_.find_first_not_of(characters)));
        rest_.remove_prefix(span.size());
        return span;
    }

    std::string_view rest_;
};

/// Ten digits are seconds, and each further three make them milliseconds, microseconds and nanoseconds.
std::optional<int64_t> parse_unix_ms(std::string_view text) {
    TimeReader reader(text);
    reader.take("@");
    TimeReader as_ms = reader;
    const int64_t ms = as_ms.number(13, 13);
    if (ms >= 0 && as_ms.digits(6).size() % 3 == 0 && as_ms.at_end()) return ms;
    const int64_t seconds = reader.number(10, 10);
    const int64_t fraction = reader.thousandths();
    if (seconds < 0 || !reader.at_end()) return std::nullopt;
    return seconds * kSecondMs + fraction;
}

/// The parts of a calendar time. A number that the text lacks is -1.
struct CalendarTime {
    int64_t year = -1, month = -1, day = -1;
    int64_t weekday = -1;  // 0 is Sunday
    bool is_yesterday = false;
    int64_t time_of_day_ms = 0;
    std::optional<int64_t> offset_ms;
    std::string_view zone_abbreviation;
};

/// Takes a name, or at least its first three letters. Returns its index, or -1 and takes nothing.
int64_t take_name(TimeReader& reader, std::span<const std::string_view> names) {
    TimeReader rest = reader;
    const std::string_view word = rest.letters();
    const auto name =
        std::ranges::find_if(names, [&](std::string_view each) { return each.starts_with(word); });
    if (word.size() < 3 || name == names.end()) return -1;
    rest.skip_separators();
    reader = rest;
    return name - names.begin();
}

/// Returns -1, and takes nothing, unless four digits come next.
int64_t take_year(TimeReader& reader) {
    reader.skip_separators();
    return TimeReader(reader).digits().size() == 4 ? reader.number(4, 4) : -1;
}

/// Takes "2026-03-01" or "20260301".
bool take_iso_date(TimeReader& reader, CalendarTime& time) {
    TimeReader date = reader;
    const int64_t year = date.number(4, 4);
    date.take("-");
    const int64_t month = date.number(2, 2);
    date.take("-");
    const int64_t day = date.number(2, 2);
    if (year < 0 || month < 0 || day < 0) return false;
    reader = date;
    time.year = year;
    time.month = month;
    time.day = day;
    return true;
}

/// Takes three numbers with the same separator between them, as in "2026/3/1" or "01.03.2026". Returns their
/// digits.
std::optional<std::array<std::string_view, 3>> take_date_numbers(TimeReader& reader) {
    for (const std::string_view separator : {"/", ".", "-"}) {
        TimeReader date = reader;
        const auto next = [&] { return date.take(separator) ? date.digits(4) : std::string_view(); };
        const std::array numbers = {date.digits(4), next(), next()};
        if (std::ranges::any_of(numbers, &std::string_view::empty)) continue;
        reader = date;
        return numbers;
    }
    return std::nullopt;
}

/// Takes "2026/03/01", "2026.03.01" or "2026-3-1".
bool take_year_first_date(TimeReader& reader, CalendarTime& time) {
    TimeReader date = reader;
    const auto numbers = take_date_numbers(date);
    if (!numbers) return false;
    const auto [year, month, day] = *numbers;
    if (year.size() != 4 || month.size() > 2 || day.size() > 2) return false;
    reader = date;
    time.year = TimeReader(year).number(4, 4);
    time.month = TimeReader(month).number(1, 2);
    time.day = TimeReader(day).number(1, 2);
    return true;
}

/// Takes "1 mar" or "mar 1", and the year if it follows.
bool take_named_date(TimeReader& reader, CalendarTime& time) {
    TimeReader date = reader;
    int64_t day = date.number(1, 2);
    date.skip_spaces();
    const int64_t month = take_name(date, kMonthNames);
    if (day < 0) day = date.number(1, 2);
    if (month < 0 || day < 0) return false;
    reader = date;
    time.year = take_year(reader);
    time.month = month + 1;
    time.day = day;
    return true;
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

/// Takes an offset or an abbreviation, if one comes next. Returns false for a malformed offset.
bool take_zone(TimeReader& reader, CalendarTime& time) {
    const std::string_view name = reader.letters();
    if (name == "z" || name == "utc" || name == "gmt") {
        time.offset_ms = 0;
    } else if (!name.empty()) {
        time.zone_abbreviation = name;
        return true;
    }
    const bool is_west = reader.take("-");
    if (!is_west && !reader.take("+")) return true;
    const int64_t hours = reader.number(1, 2);
    const int64_t minutes =
        reader.take(":") || !TimeReader(reader).digits().empty() ? reader.number(2, 2) : 0;
    time.offset_ms = (is_west ? -1 : 1) * (hours * kHourMs + minutes * kMinuteMs);
    return hours >= 0 && hours <= 14 && minutes >= 0 && minutes <= 59;
}

/// [weekday] [date] time [zone] [year], or a date alone.
std::optional<CalendarTime> read_calendar_time(std::string_view text) {
    TimeReader reader(text);
    // A line of the server's log begins with the process id and the role.
    if (TimeReader line = reader; !line.digits().empty() && line.take(":m ")) reader = line;
    CalendarTime time;
    time.weekday = take_name(reader, kWeekdayNames);
    const bool has_date =
        take_iso_date(reader, time) || take_year_first_date(reader, time) || take_named_date(reader, time);
    if (has_date && reader.at_end()) return time;
    if (!has_date && time.weekday >= 0) return std::nullopt;
    if (!has_date && !reader.take("today")) time.is_yesterday = reader.take("yesterday");
    const bool is_compact = has_date && reader.take("t");
    reader.skip_separators();
    reader.take("at ");
    const auto time_of_day_ms = take_time_of_day(reader, is_compact);
    reader.skip_spaces();
    if (!time_of_day_ms || !take_zone(reader, time)) return std::nullopt;
    time.time_of_day_ms = *time_of_day_ms;
    if (has_date && time.year < 0) time.year = take_year(reader);
    return reader.at_end() ? std::optional(time) : std::nullopt;
}

/// Days count from 1970. Returns nothing if the date doesn't exist, or falls on another weekday.
std::optional<int64_t> day_number(const CalendarTime& time, int64_t today) {
    namespace chrono = std::chrono;
    if (time.month < 0) return today - (time.is_yesterday ? 1 : 0);
    const chrono::month_day day(chrono::month(static_cast<unsigned>(time.month)),
                                chrono::day(static_cast<unsigned>(time.day)));
    // The journal prints no year. Tomorrow's date comes from another zone rather than from last year.
    const chrono::year_month_day tomorrow{chrono::sys_days(chrono::days(today + 1))};
    chrono::year_month_day date =
        (time.year < 0 ? tomorrow.year() : chrono::year(static_cast<int>(time.year))) / day;
    if (time.year < 0 && date > tomorrow) date -= chrono::years(1);
    if (!date.ok()) return std::nullopt;
    const chrono::sys_days days(date);
    if (time.weekday >= 0 && chrono::weekday(days).c_encoding() != time.weekday) return std::nullopt;
    return days.time_since_epoch().count();
}

/// The dates that a text such as "03/01/2026" may mean, with the day or with the month first.
std::vector<std::string> readings_of_year_last_date(std::string_view text) {
    TimeReader reader(text);
    const auto numbers = take_date_numbers(reader);
    if (!numbers) return {};
    const auto [first, second, year] = *numbers;
    if (first.size() > 2 || second.size() > 2 || year.size() % 2 != 0) return {};
    std::vector<std::string> dates;
    for (const auto& [month, day] : {std::pair(second, first), std::pair(first, second)}) {
        const std::string date =
            fmt::format("{}{}-{:0>2}-{:0>2}", year.size() == 2 ? "20" : "", year, month, day);
        const auto time = read_calendar_time(date);
        if (time && day_number(*time, 0) && (dates.empty() || dates[0] != date)) dates.push_back(date);
    }
    return dates;
}

std::unexpected<Error> not_a_time(std::string_view text) {
    if (const auto dates = readings_of_year_last_date(text); !dates.empty())
        return fail(ErrorKind::invalid,
                    fmt::format("{:?} has an ambiguous order of day and month: write the date as {}", text,
                                fmt::join(dates, " or ")));
    return fail(
        ErrorKind::invalid,
        fmt::format("{:?} is not a time. Examples: 2026-03-01T14:02:00Z, \"2026-03-01 14:02\", 14:02, "
                    "\"yesterday 14:02\", \"10 minutes ago\"",
                    text));
}

Result<int64_t> parse_calendar_ms(std::string_view text, int64_t now_ms) {
    const std::string lower = lower_case(text);
    const auto time = read_calendar_time(lower);
    if (!time) return not_a_time(text);
    const auto offset_at = [fixed_ms = time->offset_ms, zone = time->zone_abbreviation](int64_t shown_ms) {
        return fixed_ms ? Result<int64_t>(*fixed_ms) : offset_of_shown_ms(shown_ms, zone);
    };
    const int64_t local_ms = local_offset_ms(now_ms);
    const auto day = day_number(*time, (now_ms + offset_at(now_ms + local_ms).value_or(local_ms)) / kDayMs);
    if (!day) return not_a_time(text);
    const int64_t shown_ms = *day * kDayMs + time->time_of_day_ms;
    const auto offset_ms = offset_at(shown_ms);
    if (!offset_ms) return fail(ErrorKind::invalid, fmt::format("{:?} {}", text, offset_ms.error().message));
    return shown_ms - *offset_ms;
}

Result<int64_t> parse_unbounded_time_ms(std::string_view text, int64_t now_ms) {
    constexpr std::string_view kAgo = " ago";
    if (word_is(text, "now")) return now_ms;
    if (lower_case(text).ends_with(kAgo)) {
        const auto age_ms = parse_duration_ms(text.substr(0, text.size() - kAgo.size()));
        if (age_ms) return now_ms - *age_ms;
        return fail(ErrorKind::invalid, fmt::format("{:?} is not a time: {}", text, age_ms.error().message));
    }
    if (const auto ms = parse_unix_ms(text)) return *ms;
    return parse_calendar_ms(text, now_ms);
}

}  // namespace

Result<int64_t> parse_time_ms(std::string_view text, int64_t now_ms) {
    while (text.starts_with(' ')) text.remove_prefix(1);
    while (text.ends_with(' ')) text.remove_suffix(1);
    auto ms = parse_unbounded_time_ms(text, now_ms);
    if (ms && (*ms < 0 || *ms > kLatestMs))
        return fail(ErrorKind::invalid, fmt::format("{:?} is out of range", text));
    return ms;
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
