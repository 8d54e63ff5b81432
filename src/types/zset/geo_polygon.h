// A polygon for GEOSEARCH BYPOLYGON. As in Valkey, its edges are straight in longitude and latitude, and
// don't cross the 180th meridian. Pure functions; thread-safe.
#pragma once

#include <span>

#include "types/zset/geohash.h"

namespace torc::geo {

/// At least three vertices, in order. The last is joined to the first.
using Polygon = std::span<const Point>;

/// The point from which distances are measured: the mean of the vertices on the globe.
Point center_of(Polygon polygon);
/// Where edges cross, a point is inside if a ray from it meets an odd number of them.
bool is_inside(Polygon polygon, const Point& point);
/// Up to four ranges of scores that hold all of the polygon.
Cover cover_of(Polygon polygon);

}  // namespace torc::geo
