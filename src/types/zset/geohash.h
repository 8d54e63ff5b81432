// Places on the globe as geohashes: 52 bits, longitude and latitude interleaved, so that places near each
// other are mostly near each other in a sorted set, too. Latitudes reach as far as the web's Mercator maps
// do. Distances are along great circles of a sphere (haversine). The numbers are redis-server's.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>

namespace torc::geo {

inline constexpr double kMaxLongitude = 180;
inline constexpr double kMaxLatitude = 85.05112878;

struct Point {
    double longitude = 0, latitude = 0;  // degrees
};

/// Returns the point's score. It must lie within the limits above.
double score_of(const Point& point);
/// The middle of the cell that the score means.
Point point_of(double score);
/// Eleven characters, as geohash.org has them.
std::string standard_geohash(const Point& point);

double distance_m(const Point& a, const Point& b);

/// A circle, or a box whose sides run along meridians and parallels.
struct Area {
    Point center;
    bool is_box = false;
    double radius_m = 0;
    double width_m = 0, height_m = 0;
};
/// How far the point is from the center; null when it lies outside.
std::optional<double> distance_inside_m(const Area& area, const Point& point);

/// Scores in [low, high).
struct ScoreRange {
    double low = 0, high = 0;
};
/// Ranges of scores that hold all of an area (and more), in redis-server's order: at most nine.
struct Cover {
    std::array<ScoreRange, 9> ranges;
    size_t count = 0;
};
Cover cover(const Area& area);

}  // namespace torc::geo
