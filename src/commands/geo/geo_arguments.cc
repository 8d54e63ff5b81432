#include "commands/geo/geo_arguments.h"

#include <fmt/format.h>

#include <cmath>

#include "commands/errors.h"
#include "commands/zset/stored_zset.h"
#include "resp/number.h"

namespace torc {

std::optional<geo::Point> point_argument(Call& call, size_t at) {
    const auto longitude = parse_score(call.args[at]);
    const auto latitude = longitude ? parse_score(call.args[at + 1]) : std::nullopt;
    if (!latitude) return call.refuse(errors::kNotFloat);
    if (std::abs(*longitude) <= geo::kMaxLongitude && std::abs(*latitude) <= geo::kMaxLatitude)
        return geo::Point{*longitude, *latitude};
    return call.refuse(fmt::format("ERR invalid longitude,latitude pair {:f},{:f}", *longitude, *latitude));
}

std::optional<double> unit_argument(Call& call, std::string_view word) {
    if (word_is(word, "m")) return 1;
    if (word_is(word, "km")) return 1000;
    if (word_is(word, "ft")) return 0.3048;
    if (word_is(word, "mi")) return 1609.34;
    return call.refuse("ERR unsupported unit provided. please use M, KM, FT, MI");
}

std::optional<double> length_argument(Call& call, std::string_view word, std::string_view not_a_number,
                                      std::string_view negative) {
    const auto length = parse_score(word);
    if (length && *length >= 0) return length;
    return call.refuse(length ? negative : not_a_number);
}

std::optional<geo::Point> point_of_member(const ZsetValue& places, std::string_view member) {
    const auto score = places.score(member);
    if (!score) return std::nullopt;
    return geo::point_of(*score);
}

void reply_distance(Call& call, double distance) {
    call.reply.bulk(fmt::format("{:.4f}", distance));
}

void reply_point(Call& call, const geo::Point& point) {
    call.reply.array(2);
    for (const double degrees : {point.longitude, point.latitude}) {
        const std::string text = format_long_double(degrees);
        if (call.reply.resp3())
            call.reply.raw(fmt::format(",{}\r\n", text));
        else
            call.reply.bulk(text);
    }
}

}  // namespace torc
