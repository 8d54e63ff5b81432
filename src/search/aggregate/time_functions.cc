// The functions on Unix times, which are in seconds. Dates are in UTC.
#include <cmath>
#include <ctime>

#include "search/aggregate/functions.h"

namespace torc::aggregate {
namespace {
namespace time_functions_cc {

constexpr size_t kMaxTimeTextBytes = 1024;

std::optional<std::tm> date_of(std::optional<double> seconds) {
    if (!seconds || std::isnan(*seconds) || std::abs(*seconds) >= 0x1p63) return std::nullopt;
    const auto time = static_cast<std::time_t>(*seconds);
    std::tm date{};
    if (!gmtime_r(&time, &date)) return std::nullopt;
    return date;
}

/// As in Redis, times before 1970 give null.
template <auto part>
Result<RowValue> of_date(FunctionArguments arguments) {
    const auto seconds = arguments[0]->to_number();
    const auto date = seconds && *seconds >= 0 ? date_of(seconds) : std::nullopt;
    return date ? RowValue(static_cast<double>(part(*date))) : RowValue::null();
}

std::time_t start_of_minute(std::tm date) {
    date.tm_sec = 0;
    return timegm(&date);
}

std::time_t start_of_hour(std::tm date) {
    date.tm_min = 0;
    return start_of_minute(date);
}

std::time_t start_of_day(std::tm date) {
    date.tm_hour = 0;
    return start_of_hour(date);
}

std::time_t start_of_month(std::tm date) {
    date.tm_mday = 1;
    return start_of_day(date);
}

Result<RowValue> timefmt(FunctionArguments arguments) {
    const auto date = date_of(arguments[0]->to_number());
    if (!date) return RowValue::null();
    const char* pattern = arguments.size() > 1 ? arguments[1]->string()->c_str() : "%FT%TZ";
    char text[kMaxTimeTextBytes];
    const size_t size = std::strftime(text, sizeof text, pattern, &*date);
    return size > 0 ? RowValue(std::string_view(text, size)) : RowValue::null();
}

Result<RowValue> parsetime(FunctionArguments arguments) {
    std::tm date{};
    if (!strptime(arguments[0]->string()->c_str(), arguments[1]->string()->c_str(), &date))
        return RowValue::null();
    return RowValue(static_cast<double>(timegm(&date)));
}

constexpr Function kFunctions[] = {
    {"timefmt", ".s", 1, timefmt},
    {"parsetime", "ss", 2, parsetime},
    {"minute", ".", 1, of_date<start_of_minute>},
    {"hour", ".", 1, of_date<start_of_hour>},
    {"day", ".", 1, of_date<start_of_day>},
    {"month", ".", 1, of_date<start_of_month>},
    {"dayofweek", ".", 1, of_date<[](const std::tm& date) { return date.tm_wday; }>},
    {"dayofmonth", ".", 1, of_date<[](const std::tm& date) { return date.tm_mday; }>},
    {"dayofyear", ".", 1, of_date<[](const std::tm& date) { return date.tm_yday; }>},
    {"monthofyear", ".", 1, of_date<[](const std::tm& date) { return date.tm_mon; }>},
    {"year", ".", 1, of_date<[](const std::tm& date) { return date.tm_year + int64_t{1900}; }>},
};

}  // namespace time_functions_cc
}  // namespace

std::span<const Function> time_functions() {
    return time_functions_cc::kFunctions;
}

}  // namespace torc::aggregate
