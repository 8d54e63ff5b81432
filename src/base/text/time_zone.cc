#include "base/text/time_zone.h"

#include <fmt/format.h>
#include <strings.h>

#include <algorithm>
#include <cctype>
#include <cstdlib>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <set>
#include <string>

namespace torc {
namespace {

struct ZoneAbbreviation {
    std::string_view name;
    int64_t minutes;
};
/// CST, CDT, IST and PST are missing, because each stands for several offsets in the tz database.
constexpr ZoneAbbreviation kZoneAbbreviations[] = {
    {"wet", 0},    {"west", 60},  {"bst", 60},   {"cet", 60},    {"cest", 120},  {"eet", 120},  {"eest", 180},
    {"msk", 180},  {"sast", 120}, {"hkt", 480},  {"jst", 540},   {"kst", 540},   {"awst", 480}, {"acst", 570},
    {"acdt", 630}, {"aest", 600}, {"aedt", 660}, {"nzst", 720},  {"nzdt", 780},  {"est", -300}, {"edt", -240},
    {"mst", -420}, {"mdt", -360}, {"pdt", -420}, {"akst", -540}, {"akdt", -480}, {"hst", -600}};

std::tm local_fields(int64_t utc_ms) {
    const std::time_t seconds = utc_ms / 1000;
    std::tm local{};
    ::tzset();
    ::localtime_r(&seconds, &local);
    return local;
}

/// A POSIX rule begins with a name and an offset, as in "CET-1CEST" or "<+03>-3".
bool is_zone_rule(std::string_view zone) {
    const auto* const after_letters =
        std::ranges::find_if(zone, [](unsigned char c) { return std::isalpha(c) == 0; });
    const size_t name_size =
        zone.starts_with('<') ? zone.find('>') + 1 : static_cast<size_t>(after_letters - zone.begin());
    zone.remove_prefix(name_size);
    if (zone.starts_with('+') || zone.starts_with('-')) zone.remove_prefix(1);
    return name_size >= 3 && zone.find_first_of("0123456789") == 0;
}

/// The C library takes any other zone for UTC, and reports no error.
bool is_known_zone(std::string_view zone) {
    if (zone.starts_with(':')) zone.remove_prefix(1);
    if (zone.empty() || zone == "UTC" || zone == "Etc/UTC" || zone == "GMT" || is_zone_rule(zone))
        return true;
    const char* const folder = std::getenv("TZDIR");
    const std::filesystem::path zones = folder != nullptr && *folder != '\0' ? folder : "/usr/share/zoneinfo";
    std::error_code ignored;
    if (!std::filesystem::is_regular_file(zones / zone, ignored)) return false;
    std::string magic(4, '\0');
    std::ifstream(zones / zone).read(magic.data(), std::ssize(magic));
    return magic == "TZif";
}

std::set<int64_t> local_offsets_of_shown(int64_t shown_ms, const std::string& abbreviation) {
    constexpr int64_t kOneDayMs = 86'400'000;
    std::set<int64_t> offsets;
    for (const int64_t near_ms : {shown_ms - kOneDayMs, shown_ms + kOneDayMs}) {
        const int64_t offset = local_offset_ms(near_ms);
        const std::tm local = local_fields(shown_ms - offset);
        if (local.tm_gmtoff * 1000 == offset &&
            (abbreviation.empty() || ::strcasecmp(local.tm_zone, abbreviation.c_str()) == 0))
            offsets.insert(offset);
    }
    return offsets;
}

}  // namespace

int64_t local_offset_ms(int64_t utc_ms) {
    return local_fields(utc_ms).tm_gmtoff * 1000;
}

Result<int64_t> offset_of_shown_ms(int64_t shown_ms, std::string_view abbreviation) {
    const auto unclear = [](std::string_view why) {
        return fail(ErrorKind::invalid, fmt::format("{}; give the offset, as in +02:00", why));
    };
    std::set<int64_t> offsets;
    if (const char* const zone = std::getenv("TZ"); zone == nullptr || is_known_zone(zone))
        offsets = local_offsets_of_shown(shown_ms, std::string(abbreviation));
    else if (abbreviation.empty())
        return unclear(fmt::format("is a local time, but this machine doesn't know the zone TZ={}", zone));
    if (offsets.size() == 1) return *offsets.begin();
    if (abbreviation.empty() || !offsets.empty())
        return unclear(fmt::format("{} in the local zone, because the clocks were changed",
                                   offsets.empty() ? "doesn't exist" : "occurs twice"));
    const auto* const known = std::ranges::find(kZoneAbbreviations, abbreviation, &ZoneAbbreviation::name);
    if (known == std::end(kZoneAbbreviations)) return unclear("has an unknown or ambiguous zone");
    return known->minutes * 60'000;
}

}  // namespace torc
