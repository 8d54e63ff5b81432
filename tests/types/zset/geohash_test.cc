#include "types/zset/geohash.h"

#include <gtest/gtest.h>

#include <cmath>

#include "base/random/rng.h"

namespace torc::geo {
namespace {

Point random_point(Rng& rng) {
    const auto unit = [&rng] { return static_cast<double>(rng.below(1'000'001)) / 500'000 - 1; };
    return {unit() * kMaxLongitude, unit() * kMaxLatitude};
}

TEST(Geohash, GivesThePlaceBack) {
    Rng rng(1);
    for (int i = 0; i < 1000; ++i) {
        const Point point = random_point(rng);
        const Point back = point_of(score_of(point));
        EXPECT_NEAR(back.longitude, point.longitude, 1e-5);
        EXPECT_NEAR(back.latitude, point.latitude, 1e-5);
    }
    EXPECT_EQ(standard_geohash({-5.6, 42.6}).substr(0, 5), "ezs42");
}

TEST(Geohash, Distances) {
    EXPECT_NEAR(distance_m({13.361389, 38.115556}, {15.087269, 37.502669}), 166'274, 5);
    EXPECT_EQ(distance_m({5, 5}, {5, 5}), 0);
    EXPECT_NEAR(distance_m({10, 0}, {10, 1}), 111'226, 5);
}

// Whatever lies in an area has a score in one of its ranges, exactly one of them.
TEST(Geohash, TheCoverHoldsTheArea) {
    Rng rng(2);
    int inside = 0;
    for (int i = 0; i < 20'000; ++i) {
        Area area;
        area.center = {random_point(rng).longitude, random_point(rng).latitude * 0.7};
        const double size = std::pow(10, 1 + static_cast<double>(rng.below(5)));
        area.is_box = rng.one_in(2);
        area.radius_m = area.width_m = area.height_m = size;
        const double degrees = size / 111'000;
        const auto shift = [&] { return (static_cast<double>(rng.below(2001)) / 1000 - 1) * degrees; };
        const Point point{area.center.longitude + shift(), area.center.latitude + shift()};
        if (std::abs(point.longitude) > kMaxLongitude || !distance_inside_m(area, point)) continue;
        ++inside;
        const double score = score_of(point);
        const Cover covered = cover(area);
        int holders = 0;
        for (size_t range = 0; range < covered.count; ++range)
            holders += score >= covered.ranges[range].low && score < covered.ranges[range].high;
        EXPECT_EQ(holders, 1) << area.center.longitude << ' ' << area.center.latitude << ' ' << size;
    }
    EXPECT_GT(inside, 3000);
}

}  // namespace
}  // namespace torc::geo
