#include "types/zset/geo_polygon.h"

#include <algorithm>
#include <cmath>
#include <numbers>

namespace torc::geo {

Point center_of(Polygon polygon) {
    constexpr double kRadiansPerDegree = std::numbers::pi / 180;
    double x = 0, y = 0, z = 0;
    for (const Point& vertex : polygon) {
        const double longitude = vertex.longitude * kRadiansPerDegree;
        const double latitude = vertex.latitude * kRadiansPerDegree;
        x += std::cos(latitude) * std::cos(longitude);
        y += std::cos(latitude) * std::sin(longitude);
        z += std::sin(latitude);
    }
    return {std::atan2(y, x) / kRadiansPerDegree, std::atan2(z, std::hypot(x, y)) / kRadiansPerDegree};
}

bool is_inside(Polygon polygon, const Point& point) {
    size_t edges_to_the_east = 0;
    Point from = polygon.back();
    for (const Point& to : polygon) {
        if ((from.latitude > point.latitude) != (to.latitude > point.latitude)) {
            const double share = (point.latitude - to.latitude) / (from.latitude - to.latitude);
            if (std::lerp(to.longitude, from.longitude, share) > point.longitude) ++edges_to_the_east;
        }
        from = to;
    }
    return edges_to_the_east % 2 == 1;
}

/// In a grid whose cells are larger than the polygon, the corners of its bounding box touch all that it does.
Cover cover_of(Polygon polygon) {
    constexpr double kScoresOfTheGlobe = 0x1p52;
    const auto [west, east] = std::ranges::minmax(polygon, {}, &Point::longitude);
    const auto [south, north] = std::ranges::minmax(polygon, {}, &Point::latitude);
    const double share_of_globe = std::max((east.longitude - west.longitude) / (2 * kMaxLongitude),
                                           (north.latitude - south.latitude) / (2 * kMaxLatitude));
    double cell_scores = kScoresOfTheGlobe;
    while (cell_scores > 4 && std::sqrt(cell_scores / kScoresOfTheGlobe) / 2 > share_of_globe * 1.001)
        cell_scores /= 4;
    Cover cover;
    for (const double longitude : {west.longitude, east.longitude})
        for (const double latitude : {south.latitude, north.latitude}) {
            const double low = std::floor(score_of({longitude, latitude}) / cell_scores) * cell_scores;
            const auto known = std::span(cover.ranges).first(cover.count);
            if (std::ranges::find(known, low, &ScoreRange::low) == known.end())
                cover.ranges[cover.count++] = {low, low + cell_scores};
        }
    return cover;
}

}  // namespace torc::geo
