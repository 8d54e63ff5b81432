// The arguments and replies that all geo commands share. Parsers return nothing after replying with an error.
#pragma once

#include <optional>
#include <string_view>

#include "commands/call.h"
#include "types/zset/geohash.h"
#include "types/zset/zset_value.h"

namespace torc {

/// Parses the longitude at args[at] and the latitude after it.
std::optional<geo::Point> point_argument(Call& call, size_t at);
/// Meters in one `m`, `km`, `ft` or `mi`.
std::optional<double> unit_argument(Call& call, std::string_view word);
/// A number that isn't negative, in the unit of the caller.
std::optional<double> length_argument(Call& call, std::string_view word, std::string_view not_a_number,
                                      std::string_view negative);

/// Null when there's no such member.
std::optional<geo::Point> point_of_member(const ZsetValue& places, std::string_view member);

void reply_distance(Call& call, double distance);
void reply_point(Call& call, const geo::Point& point);

}  // namespace torc
