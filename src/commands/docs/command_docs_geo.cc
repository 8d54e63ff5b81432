// COMMAND DOCS for the geo commands. command_docs.h explains the notation.
#include "commands/docs/command_docs.h"

namespace torc {
namespace {
namespace docs_geo_cc {

// clang-format off
constexpr CommandDoc kDocs[] = {
    {.name = "geoadd",
     .summary = "Adds locations with their coordinates to a sorted set.",
     .since = "3.2.0",
     .complexity = "At most O(m log n) for m of n members",
     .arguments = "key:key@0 condition:oneof?+6.2.0(nx! xx!) change!CH?+6.2.0 "
                  "longitude_latitude_member:block*(longitude:double latitude:double member)"},
    {.name = "geodist",
     .summary = "Computes the distance between two locations.",
     .since = "3.2.0",
     .complexity = "O(1)",
     .arguments = "key:key@0 member1 member2 unit:oneof?(m! km! ft! mi!)"},
    {.name = "geohash",
     .summary = "Returns locations as standard geohash strings.",
     .since = "3.2.0",
     .complexity = "O(m) for m members",
     .arguments = "key:key@0 member*"},
    {.name = "geopos",
     .summary = "Returns the coordinates of locations.",
     .since = "3.2.0",
     .complexity = "O(m) for m members",
     .arguments = "key:key@0 member*"},
    {.name = "georadius",
     .summary = "Finds the locations around a point, and can store them in a key.",
     .since = "3.2.0",
     .complexity = "O(log n + c) to check c of n members near the area, plus sorting the matches",
     .arguments = "key:key@0 longitude:double latitude:double radius:double unit:oneof(m! km! ft! "
                  "mi!) withcoord!? withdist!? withhash!? count:block?(count:integer=COUNT "
                  "any!?+6.2.0) order:oneof?(asc! desc!) key:key=STORE@1? key:key=STOREDIST@2?",
     .deprecated_since = "6.2.0",
     .replaced_by = "`GEOSEARCH[STORE] ... FROMLONLAT ... BYRADIUS`"},
    {.name = "georadius_ro",
     .summary = "Finds the locations around a point.",
     .since = "3.2.10",
     .complexity = "O(log n + c) to check c of n members near the area, plus sorting the matches",
     .arguments = "key:key@0 longitude:double latitude:double radius:double unit:oneof(m! km! ft! "
                  "mi!) withcoord!? withdist!? withhash!? count:block?(count:integer=COUNT "
                  "any!?+6.2.0) order:oneof?(asc! desc!)",
     .deprecated_since = "6.2.0",
     .replaced_by = "`GEOSEARCH ... FROMLONLAT ... BYRADIUS`"},
    {.name = "georadiusbymember",
     .summary = "Finds the locations around a member, and can store them in a key.",
     .since = "3.2.0",
     .complexity = "O(log n + c) to check c of n members near the area, plus sorting the matches",
     .arguments = "key:key@0 member radius:double unit:oneof(m! km! ft! mi!) withcoord!? withdist!? "
                  "withhash!? count:block?(count:integer=COUNT any!?) order:oneof?(asc! desc!) "
                  "key:key=STORE@1? key:key=STOREDIST@2?",
     .deprecated_since = "6.2.0",
     .replaced_by = "`GEOSEARCH[STORE] ... FROMMEMBER ... BYRADIUS`"},
    {.name = "georadiusbymember_ro",
     .summary = "Finds the locations around a member.",
     .since = "3.2.10",
     .complexity = "O(log n + c) to check c of n members near the area, plus sorting the matches",
     .arguments = "key:key@0 member radius:double unit:oneof(m! km! ft! mi!) withcoord!? withdist!? "
                  "withhash!? count:block?(count:integer=COUNT any!?) order:oneof?(asc! desc!)",
     .deprecated_since = "6.2.0",
     .replaced_by = "`GEOSEARCH ... FROMMEMBER ... BYRADIUS`"},
    {.name = "geosearch",
     .summary = "Finds the locations in a circle or a box.",
     .since = "6.2.0",
     .complexity = "O(log n + c) to check c of n members near the area, plus sorting the matches",
     .arguments = "key:key@0 from:oneof(member=FROMMEMBER "
                  "longitude_latitude:block=FROMLONLAT(longitude:double latitude:double)) "
                  "by:oneof(circle:block(radius:double=BYRADIUS unit:oneof(m! km! ft! mi!)) "
                  "box:block(width:double=BYBOX height:double unit:oneof(m! km! ft! mi!))) "
                  "order:oneof?(asc! desc!) count:block?(count:integer=COUNT any!?) withcoord!? "
                  "withdist!? withhash!?"},
    {.name = "geosearchstore",
     .summary = "Stores the locations in a circle or a box in a key.",
     .since = "6.2.0",
     .complexity = "O(log n + c) to check c of n members near the area, plus sorting the matches",
     .arguments = "destination:key@0 source:key@1 from:oneof(member=FROMMEMBER "
                  "longitude_latitude:block=FROMLONLAT(longitude:double latitude:double)) "
                  "by:oneof(circle:block(radius:double=BYRADIUS unit:oneof(m! km! ft! mi!)) "
                  "box:block(width:double=BYBOX height:double unit:oneof(m! km! ft! mi!))) "
                  "order:oneof?(asc! desc!) count:block?(count:integer=COUNT any!?) storedist!?"},
};
// clang-format on

}  // namespace docs_geo_cc
}  // namespace

std::span<const CommandDoc> geo_docs() {
    return docs_geo_cc::kDocs;
}

}  // namespace torc
