#include "types/zset/geohash.h"

#include <algorithm>
#include <cmath>
#include <numbers>

namespace torc::geo {
namespace {

constexpr int kMaxSteps = 26;  // bits of each coordinate
constexpr double kEarthRadiusM = 6372797.560856;
constexpr double kMercatorMaxM = 20037726.37;

double radians(double degrees) {
    return degrees * (std::numbers::pi / 180);
}
double degrees(double radians) {
    return radians / (std::numbers::pi / 180);
}

/// One square of a grid of 2^steps x 2^steps over the map.
struct Cell {
    uint32_t x = 0, y = 0;
    int steps = 0;

    uint32_t last() const { return static_cast<uint32_t>((1ULL << steps) - 1); }
    /// Wraps around at the edges of the map.
    Cell neighbor(int east, int north) const {
        return {(x + static_cast<uint32_t>(east)) & last(), (y + static_cast<uint32_t>(north)) & last(),
                steps};
    }
    friend bool operator==(const Cell&, const Cell&) = default;
};

/// Bit i goes to bit 2 i.
uint64_t spread(uint32_t bits) {
    uint64_t x = bits;
    x = (x | x << 16) & 0x0000ffff0000ffffULL;
    x = (x | x << 8) & 0x00ff00ff00ff00ffULL;
    x = (x | x << 4) & 0x0f0f0f0f0f0f0f0fULL;
    x = (x | x << 2) & 0x3333333333333333ULL;
    return (x | x << 1) & 0x5555555555555555ULL;
}

uint32_t gather(uint64_t x) {
    x &= 0x5555555555555555ULL;
    x = (x | x >> 1) & 0x3333333333333333ULL;
    x = (x | x >> 2) & 0x0f0f0f0f0f0f0f0fULL;
    x = (x | x >> 4) & 0x00ff00ff00ff00ffULL;
    x = (x | x >> 8) & 0x0000ffff0000ffffULL;
    return static_cast<uint32_t>(x | x >> 16);
}

uint64_t interleaved(const Cell& cell) {
    return spread(cell.y) | spread(cell.x) << 1;
}

Cell cell_of(const Point& point, int steps, double max_latitude) {
    const auto size = static_cast<double>(1ULL << steps);
    const double x = (point.longitude + kMaxLongitude) / (2 * kMaxLongitude);
    const double y = (point.latitude + max_latitude) / (2 * max_latitude);
    return {static_cast<uint32_t>(x * size), static_cast<uint32_t>(y * size), steps};
}

/// Edges of a cell in degrees.
struct Edges {
    double west, east, south, north;
};

Edges edges_of(const Cell& cell) {
    const auto size = static_cast<double>(1ULL << cell.steps);
    const auto edge = [size](double index, double max) { return -max + index / size * (2 * max); };
    return {edge(cell.x, kMaxLongitude), edge(cell.x + 1.0, kMaxLongitude), edge(cell.y, kMaxLatitude),
            edge(cell.y + 1.0, kMaxLatitude)};
}

ScoreRange scores_in(const Cell& cell) {
    const int shift = 2 * (kMaxSteps - cell.steps);
    const uint64_t bits = interleaved(cell);
    return {static_cast<double>(bits << shift), static_cast<double>((bits + 1) << shift)};
}

double latitude_distance_m(double a, double b) {
    return kEarthRadiusM * std::abs(radians(b) - radians(a));
}

/// Returns the steps of a grid whose cells are at least about as large as the area.
int steps_for(double range_m, double latitude) {
    if (range_m == 0) return kMaxSteps;
    int steps = 1;
    for (; range_m < kMercatorMaxM; range_m *= 2) ++steps;
    steps -= 2;
    // Towards the poles cells get narrow.
    if (std::abs(latitude) > 66) --steps;
    if (std::abs(latitude) > 80) --steps;
    return std::clamp(steps, 1, kMaxSteps);
}

Edges bounding_box(const Area& area) {
    const double height = area.is_box ? area.height_m / 2 : area.radius_m;
    const double width = area.is_box ? area.width_m / 2 : area.radius_m;
    const auto [longitude, latitude] = area.center;
    const double up = degrees(height / kEarthRadiusM);
    const double widest_at = latitude < 0 ? latitude - up : latitude + up;
    const double sideways = degrees(width / kEarthRadiusM / std::cos(radians(widest_at)));
    return {longitude - sideways, longitude + sideways, latitude - up, latitude + up};
}

}  // namespace

double score_of(const Point& point) {
    return static_cast<double>(interleaved(cell_of(point, kMaxSteps, kMaxLatitude)));
}

Point point_of(double score) {
    const auto bits = static_cast<uint64_t>(static_cast<int64_t>(std::clamp(score, -0x1p62, 0x1p62)));
    const Edges edges = edges_of({gather(bits >> 1), gather(bits), kMaxSteps});
    return {std::clamp((edges.west + edges.east) / 2, -kMaxLongitude, kMaxLongitude),
            std::clamp((edges.south + edges.north) / 2, -kMaxLatitude, kMaxLatitude)};
}

std::string standard_geohash(const Point& point) {
    constexpr char kAlphabet[] = "0123456789bcdefghjkmnpqrstuvwxyz";
    constexpr double kPole = 90;
    const uint64_t bits = interleaved(cell_of(point, kMaxSteps, kPole));
    std::string text;
    for (int shift = 2 * kMaxSteps - 5; shift >= 0; shift -= 5) text += kAlphabet[bits >> shift & 31];
    return text + '0';  // 52 bits aren't enough for the eleventh
}

double distance_m(const Point& a, const Point& b) {
    const double v = std::sin((radians(b.longitude) - radians(a.longitude)) / 2);
    if (v == 0) return latitude_distance_m(a.latitude, b.latitude);
    const double latitude_a = radians(a.latitude);
    const double latitude_b = radians(b.latitude);
    const double u = std::sin((latitude_b - latitude_a) / 2);
    return 2 * kEarthRadiusM *
           std::asin(std::sqrt(u * u + std::cos(latitude_a) * std::cos(latitude_b) * v * v));
}

std::optional<double> distance_inside_m(const Area& area, const Point& point) {
    if (area.is_box) {
        if (latitude_distance_m(point.latitude, area.center.latitude) > area.height_m / 2)
            return std::nullopt;
        if (distance_m(point, {area.center.longitude, point.latitude}) > area.width_m / 2)
            return std::nullopt;
        return distance_m(area.center, point);
    }
    const double distance = distance_m(area.center, point);
    if (distance > area.radius_m) return std::nullopt;
    return distance;
}

Cover cover(const Area& area) {
    const Edges box = bounding_box(area);
    const double reach_m = area.is_box ? std::hypot(area.width_m / 2, area.height_m / 2) : area.radius_m;
    int steps = steps_for(reach_m, area.center.latitude);
    Cell center = cell_of(area.center, steps, kMaxLatitude);
    const bool too_small = edges_of(center.neighbor(0, 1)).north < box.north ||
                           edges_of(center.neighbor(0, -1)).south > box.south ||
                           edges_of(center.neighbor(1, 0)).east < box.east ||
                           edges_of(center.neighbor(-1, 0)).west > box.west;
    if (too_small && steps > 1) center = cell_of(area.center, --steps, kMaxLatitude);

    // A neighbor is needed when the area reaches beyond that side of the center's cell.
    const Edges edges = edges_of(center);
    const bool all = steps < 2;
    const bool north = all || edges.north <= box.north;
    const bool south = all || edges.south >= box.south;
    const bool east = all || edges.east <= box.east;
    const bool west = all || edges.west >= box.west;
    Cover cover;
    Cell last = center;
    const auto add = [&](bool needed, int to_east, int to_north) {
        const Cell cell = center.neighbor(to_east, to_north);
        // On the coarsest grids the neighbors on two sides are the same.
        if (!needed || (cover.count != 0 && cell == last)) return;
        cover.ranges[cover.count++] = scores_in(cell);
        last = cell;
    };
    add(true, 0, 0);
    add(north, 0, 1);
    add(south, 0, -1);
    add(east, 1, 0);
    add(west, -1, 0);
    add(north && east, 1, 1);
    add(north && west, -1, 1);
    add(south && east, 1, -1);
    add(south && west, -1, -1);
    return cover;
}

}  // namespace torc::geo
