// Places on the globe, kept as members of a sorted set whose scores are geohashes.
#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "commands/call.h"
#include "commands/effects/replica_feed.h"
#include "commands/errors.h"
#include "commands/families.h"
#include "commands/zset/stored_zset.h"
#include "commands/zset/zset_add.h"
#include "resp/number.h"
#include "types/common/page_stream.h"
#include "types/zset/geo_polygon.h"
#include "types/zset/geohash.h"
#include "types/zset/zset_value.h"

namespace torc {
namespace {
namespace geo_cc {

// ---- arguments and replies. Parsers return nothing after replying with an error

/// Parses the longitude at args[at] and the latitude after it.
std::optional<geo::Point> point_argument(Call& call, size_t at) {
    const auto longitude = parse_score(call.args[at]);
    const auto latitude = longitude ? parse_score(call.args[at + 1]) : std::nullopt;
    if (!latitude) return call.refuse(errors::kNotFloat);
    if (std::abs(*longitude) <= geo::kMaxLongitude && std::abs(*latitude) <= geo::kMaxLatitude)
        return geo::Point{*longitude, *latitude};
    return call.refuse(fmt::format("ERR invalid longitude,latitude pair {:f},{:f}", *longitude, *latitude));
}

/// Meters in one `m`, `km`, `ft` or `mi`.
std::optional<double> unit_argument(Call& call, std::string_view word) {
    if (word_is(word, "m")) return 1;
    if (word_is(word, "km")) return 1000;
    if (word_is(word, "ft")) return 0.3048;
    if (word_is(word, "mi")) return 1609.34;
    return call.refuse("ERR unsupported unit provided. please use M, KM, FT, MI");
}

/// A number that isn't negative, in the unit of the caller.
std::optional<double> length_argument(Call& call, std::string_view word, std::string_view not_a_number,
                                      std::string_view negative) {
    const auto length = parse_score(word);
    if (length && *length >= 0) return length;
    return call.refuse(length ? negative : not_a_number);
}

/// Null when there's no such member.
std::optional<geo::Point> point_of_member(const ZsetValue& places, std::string_view member) {
    const auto score = places.score(member);
    if (!score) return std::nullopt;
    return geo::point_of(*score);
}

void reply_distance(Call& call, double distance) {
    constexpr int kScale = 10'000;
    const long long scaled = std::llrint(distance * kScale);  // as Redis rounds; printf may differ near a tie
    call.reply.bulk(fmt::format("{}.{:04}", scaled / kScale, scaled % kScale));
}

void reply_point(Call& call, const geo::Point& point) {
    call.reply.array(2);
    call.reply.double_(point.longitude);
    call.reply.double_(point.latitude);
}

// ---- adding and reading places

void geoadd(Call& call) {
    AddOptions options;
    size_t at = 2;
    for (; at < call.args.size(); ++at) {
        if (word_is(call.args[at], "nx"))
            options.only_new = true;
        else if (word_is(call.args[at], "xx"))
            options.only_present = true;
        else if (word_is(call.args[at], "ch"))
            options.count_changed = true;
        else
            break;
    }
    const size_t words = call.args.size() - at;
    if (words == 0 || words % 3 != 0 || (options.only_new && options.only_present))
        return call.reply.error(errors::kSyntax);
    std::vector<ZsetElement> places;
    places.reserve(words / 3);
    for (; at < call.args.size(); at += 3) {
        const auto point = point_argument(call, at);
        if (!point) return;
        places.push_back({call.args[at + 2], geo::score_of(*point)});
    }
    add_to_zset(call, options, places);
}

void geopos(Call& call) {
    const auto found = find_zset(call, call.args[1]);
    if (!found) return;
    call.reply.array(call.args.size() - 2);
    for (const std::string_view member : call.args.subspan(2)) {
        const auto point = point_of_member(found->value, member);
        point ? reply_point(call, *point) : call.reply.null_array();
    }
}

void geohash(Call& call) {
    const auto found = find_zset(call, call.args[1]);
    if (!found) return;
    call.reply.array(call.args.size() - 2);
    for (const std::string_view member : call.args.subspan(2)) {
        const auto point = point_of_member(found->value, member);
        point ? call.reply.bulk(geo::standard_geohash(*point)) : call.reply.null();
    }
}

void geodist(Call& call) {
    if (call.args.size() > 5) return call.reply.error(errors::kSyntax);
    const auto unit = call.args.size() == 5 ? unit_argument(call, call.args[4]) : 1.0;
    if (!unit) return;
    const auto found = find_zset(call, call.args[1]);
    if (!found) return;
    const auto from = point_of_member(found->value, call.args[2]);
    const auto to = point_of_member(found->value, call.args[3]);
    if (!from || !to) return call.reply.null();
    reply_distance(call, geo::distance_m(*from, *to) / *unit);
}

// ---- searches in a circle, a box or a polygon

enum class Order : uint8_t { none, nearest_first, farthest_first };

/// The parsed arguments of a search.
struct Search {
    geo::Area area;
    double unit_m = 1;
    bool has_center = false, center_is_member = false;
    bool has_shape = false;
    std::vector<geo::Point> polygon;  // unless empty, only the center of `area` counts

    Order order = Order::none;
    int64_t count = 0;  // 0: all
    bool any = false;   // the first that are found will do
    bool with_distance = false, with_hash = false, with_point = false;

    std::optional<std::string_view> target;
    bool stores_distance = false;
};

struct Match {
    std::string_view member;
    double score;
    double distance_m;
    geo::Point point;
    std::unique_ptr<const std::string> copy;  // of the member, if its page may be unloaded
};

/// Parses the arguments of one search. Its functions return false after replying with an error.
class SearchReader {
  public:
    SearchReader(Call& call, const FoundZset& places) : call_(call), places_(places) {}

    Search search;

    bool center(size_t at) {
        const auto point = point_argument(call_, at);
        if (!point) return false;
        search.area.center = *point;
        search.has_center = true;
        return true;
    }
    bool member(std::string_view member) {
        search.has_center = search.center_is_member = true;
        if (!places_.exists) return true;  // the options are read all the same
        const auto point = point_of_member(places_.value, member);
        if (!point) return refuse("ERR could not decode requested zset member");
        search.area.center = *point;
        return true;
    }
    /// `radius unit`
    bool circle(size_t at) {
        const auto radius = length_argument(call_, call_.args[at], "ERR need numeric radius",
                                            "ERR radius cannot be negative");
        if (!radius || !unit(at + 1)) return false;
        search.area.is_box = false;
        search.area.radius_m = *radius * search.unit_m;
        return search.has_shape = true;
    }
    /// `width height unit`
    bool box(size_t at) {
        constexpr std::string_view kNegative = "ERR height or width cannot be negative";
        const auto width = parse_score(call_.args[at]);
        if (!width) return refuse("ERR need numeric width");
        const auto height = length_argument(call_, call_.args[at + 1], "ERR need numeric height", kNegative);
        if (!height) return false;
        if (*width < 0) return refuse(kNegative);
        if (!unit(at + 2)) return false;
        search.area.is_box = true;
        search.area.width_m = *width * search.unit_m;
        search.area.height_m = *height * search.unit_m;
        return search.has_shape = true;
    }

    /// `count longitude latitude ...`. `at` is before the count, and moves to the last word.
    bool polygon(size_t& at) {
        const auto count = parse_integer(call_.args[++at]);
        if (!count) return refuse("ERR invalid number of vertices");
        if (*count < 3 || static_cast<uint64_t>(*count) > (call_.args.size() - at - 1) / 2)
            return refuse("ERR GEOSEARCH BYPOLYGON must have at least 3 vertices");
        search.polygon.resize(static_cast<size_t>(*count));
        for (geo::Point& vertex : search.polygon) {
            const auto point = point_argument(call_, at + 1);
            if (!point) return false;
            vertex = *point;
            at += 2;
        }
        search.area.center = geo::center_of(search.polygon);
        return search.has_center = search.has_shape = true;
    }

    /// Parses WITH..., COUNT, ANY, ASC or DESC and advances `at`. Returns nothing for another word.
    std::optional<bool> common_option(size_t& at) {
        const std::string_view word = call_.args[at];
        if (word_is(word, "withdist")) return search.with_distance = true;
        if (word_is(word, "withhash")) return search.with_hash = true;
        if (word_is(word, "withcoord")) return search.with_point = true;
        if (word_is(word, "any")) return search.any = true;
        if (word_is(word, "asc")) return set_order(Order::nearest_first);
        if (word_is(word, "desc")) return set_order(Order::farthest_first);
        if (!word_is(word, "count") || at + 1 >= call_.args.size()) return std::nullopt;
        const auto count = parse_integer(call_.args[++at]);
        if (!count) return refuse(errors::kNotInteger);
        if (*count <= 0) return refuse("ERR COUNT must be > 0");
        search.count = *count;
        return true;
    }

    bool refuse(std::string_view error) { return refuse_with(call_, error); }

  private:
    bool set_order(Order order) {
        search.order = order;
        return true;
    }
    bool unit(size_t at) {
        const auto unit = unit_argument(call_, call_.args[at]);
        if (unit) search.unit_m = *unit;
        return unit.has_value();
    }

    Call& call_;
    const FoundZset& places_;
};

std::optional<double> distance_inside_m(const Search& search, const geo::Point& point) {
    if (search.polygon.empty()) return geo::distance_inside_m(search.area, point);
    if (!geo::is_inside(search.polygon, point)) return std::nullopt;
    return geo::distance_m(search.area.center, point);
}

void put_in_order(std::vector<Match>& matches, const Search& search) {
    // COUNT without ANY selects the nearest matches.
    const bool nearest = search.order == Order::nearest_first ||
                         (search.order == Order::none && search.count != 0 && !search.any);
    if (nearest)
        std::stable_sort(matches.begin(), matches.end(),
                         [](const Match& a, const Match& b) { return a.distance_m < b.distance_m; });
    else if (search.order == Order::farthest_first)
        std::stable_sort(matches.begin(), matches.end(),
                         [](const Match& a, const Match& b) { return a.distance_m > b.distance_m; });
    if (search.count != 0 && static_cast<uint64_t>(search.count) < matches.size())
        matches.resize(static_cast<size_t>(search.count));
}

/// With COUNT, it may leave out matches that put_in_order() would drop.
std::vector<Match> find_matches(const ZsetValue& places, const Search& search) {
    std::vector<Match> matches;
    const size_t wanted = search.count == 0 ? SIZE_MAX : static_cast<size_t>(search.count);
    const geo::Cover cover = search.polygon.empty() ? geo::cover(search.area) : geo::cover_of(search.polygon);
    PageStream stream(places.pages());
    size_t seen = 0;
    const auto visit = [&](std::string_view member, double score) {
        if (search.any && matches.size() >= wanted) return false;
        const geo::Point point = geo::point_of(score);
        const auto distance = distance_inside_m(search, point);
        if (!distance) return true;
        matches.push_back({member, score, *distance, point, nullptr});
        if (!stream.is_on()) return true;
        if (seen++ < wanted) stream.hold(member.size());
        matches.back().copy = std::make_unique<const std::string>(member);
        matches.back().member = *matches.back().copy;
        if (matches.size() / 2 > wanted) put_in_order(matches, search);
        return true;
    };
    for (size_t i = 0; i < cover.count; ++i) {
        const size_t first = places.below(cover.ranges[i].low);
        places.walk_while(first, std::max(first, places.below(cover.ranges[i].high)), false, visit);
    }
    return matches;
}

void reply_matches(Call& call, const std::vector<Match>& matches, const Search& search) {
    const size_t details = size_t{search.with_distance} + search.with_hash + search.with_point;
    call.reply.array(matches.size());
    for (const Match& match : matches) {
        if (details != 0) call.reply.array(details + 1);
        call.reply.bulk(match.member);
        if (search.with_distance) reply_distance(call, match.distance_m / search.unit_m);
        if (search.with_hash) call.reply.integer(static_cast<int64_t>(match.score));
        if (search.with_point) reply_point(call, match.point);
    }
}

void store_matches(Call& call, const std::vector<Match>& matches, const Search& search) {
    std::vector<ZsetElement> elements;
    elements.reserve(matches.size());
    for (const Match& match : matches)
        elements.push_back(
            {match.member, search.stores_distance ? match.distance_m / search.unit_m : match.score});
    ZsetValue result;
    result.assign(std::move(elements));
    if (store_zset(call, *search.target, result, kNoExpiry))
        call.reply.integer(static_cast<int64_t>(matches.size()));
}

void run_search(Call& call, const FoundZset& places, const Search& search) {
    if (search.any && search.count == 0)
        return call.reply.error("ERR the ANY argument requires COUNT argument");
    std::vector<Match> matches;
    if (places.exists) matches = find_matches(places.value, search);
    put_in_order(matches, search);
    search.target ? store_matches(call, matches, search) : reply_matches(call, matches, search);
}

bool asks_for_details(const Search& search) {
    return search.with_distance || search.with_hash || search.with_point;
}

/// `key center radius unit [options]`; the center is a member or a pair of coordinates.
void search_radius(Call& call, bool by_member, bool may_store) {
    const auto places = find_zset(call, call.args[1]);
    if (!places) return;
    SearchReader reader(call, *places);
    Search& search = reader.search;
    size_t at = by_member ? 3 : 4;
    if (by_member ? !reader.member(call.args[2]) : !reader.center(2)) return;
    // Redis ignores the radius around a member if the key is missing.
    if ((!by_member || places->exists) && !reader.circle(at)) return;
    for (at += 2; at < call.args.size(); ++at) {
        if (const auto fine = reader.common_option(at)) {
            if (!*fine) return;
            continue;
        }
        const bool distance = word_is(call.args[at], "storedist");
        if (!may_store || at + 1 >= call.args.size() || !(distance || word_is(call.args[at], "store")))
            return call.reply.error(errors::kSyntax);
        search.target = call.args[++at];
        search.stores_distance = distance;
    }
    if (search.target && asks_for_details(search))
        return call.reply.error(
            "ERR STORE option in GEORADIUS is not compatible with WITHDIST, WITHHASH and WITHCOORD options");
    run_search(call, *places, search);
}

void georadius(Call& call) {
    search_radius(call, false, true);
}
void georadius_ro(Call& call) {
    search_radius(call, false, false);
}
void georadiusbymember(Call& call) {
    search_radius(call, true, true);
}
void georadiusbymember_ro(Call& call) {
    search_radius(call, true, false);
}

/// Parses FROMMEMBER, FROMLONLAT, BYRADIUS, BYBOX or BYPOLYGON and advances `at`. Returns nothing for another
/// word.
std::optional<bool> place_option(Call& call, SearchReader& reader, size_t& at) {
    const std::string_view word = call.args[at];
    const size_t first = at + 1;
    const size_t behind = call.args.size() - first;
    const Search& search = reader.search;
    const auto take = [&](size_t words) {
        at += words;
        return first;
    };
    const bool may_be_polygon = !search.polygon.empty() || (!search.has_center && !search.has_shape);
    if (word_is(word, "bypolygon") && behind >= 2 && may_be_polygon) return reader.polygon(at);
    if (!search.polygon.empty()) return std::nullopt;
    const bool has_point = search.has_center && !search.center_is_member;
    const bool has_box = search.has_shape && search.area.is_box;
    const bool has_circle = search.has_shape && !search.area.is_box;
    if (word_is(word, "frommember") && behind >= 1 && !has_point) return reader.member(call.args[take(1)]);
    if (word_is(word, "fromlonlat") && behind >= 2 && !search.center_is_member) return reader.center(take(2));
    if (word_is(word, "byradius") && behind >= 2 && !has_box) return reader.circle(take(2));
    if (word_is(word, "bybox") && behind >= 3 && !has_circle) return reader.box(take(3));
    return std::nullopt;
}

/// `key options`, all of them in any order.
void search_area(Call& call, size_t key_at) {
    const bool stores = key_at == 2;
    const auto places = find_zset(call, call.args[key_at]);
    if (!places) return;
    SearchReader reader(call, *places);
    Search& search = reader.search;
    if (stores) search.target = call.args[1];
    for (size_t at = key_at + 1; at < call.args.size(); ++at) {
        auto fine = reader.common_option(at);
        if (!fine) fine = place_option(call, reader, at);
        if (!fine && stores && word_is(call.args[at], "storedist")) fine = search.stores_distance = true;
        if (!fine) return call.reply.error(errors::kSyntax);
        if (!*fine) return;
    }
    if (stores && asks_for_details(search))
        return call.reply.error(
            "ERR GEOSEARCHSTORE is not compatible with WITHDIST, WITHHASH and WITHCOORD options");
    if (!search.has_center)
        return call.reply.error(
            fmt::format("ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for {}", call.args[0]));
    if (!search.has_shape)
        return call.reply.error(
            fmt::format("ERR exactly one of BYRADIUS and BYBOX can be specified for {}", call.args[0]));
    run_search(call, *places, search);
}

void geosearch(Call& call) {
    search_area(call, 1);
}
void geosearchstore(Call& call) {
    search_area(call, 2);
}

constexpr KeySpec kTargetAndSource[] = {
    {.flags = kKeyOW | kKeyUpdate},
    {.flags = kKeyRO | kKeyAccess, .begin_index = 2},
};
/// Describes the key after STORE or STOREDIST, which is searched from args[index] on.
constexpr KeySpec target_behind(std::string_view keyword, int index) {
    return {.flags = kKeyOW | kKeyUpdate,
            .begin = KeySpec::Begin::keyword,
            .begin_index = index,
            .begin_keyword = keyword};
}
constexpr KeySpec kByPoint[] = {kReads[0], target_behind("STORE", 6), target_behind("STOREDIST", 6)};
constexpr KeySpec kByMember[] = {kReads[0], target_behind("STORE", 5), target_behind("STOREDIST", 5)};
constexpr uint64_t kStores = kWrite | kDenyOom;
constexpr uint64_t kReadSlow = kCatRead | kCatGeo | kCatSlow;
constexpr uint64_t kWriteSlow = kCatWrite | kCatGeo | kCatSlow;

constexpr CommandSpec kCommands[] = {
    blind_if(adds_without_options, on_write({"geoadd", -5, kStores, kWriteSlow, kUpdates, geoadd},
                                            {'z', "zadd"}, replicate_verbatim)),
    {"geodist", -4, kReadonly, kReadSlow, kReads, geodist},
    {"geohash", -2, kReadonly, kReadSlow, kReads, geohash},
    {"geopos", -2, kReadonly, kReadSlow, kReads, geopos},
    on_write({"georadius", -6, kStores | kMovableKeys, kWriteSlow, kByPoint, georadius},
             overwriting({'z', "georadiusstore"}), replicate_values),
    {"georadius_ro", -6, kReadonly, kReadSlow, kReads, georadius_ro},
    on_write({"georadiusbymember", -5, kStores | kMovableKeys, kWriteSlow, kByMember, georadiusbymember},
             overwriting({'z', "georadiusstore"}), replicate_values),
    {"georadiusbymember_ro", -5, kReadonly, kReadSlow, kReads, georadiusbymember_ro},
    {"geosearch", -7, kReadonly, kReadSlow, kReads, geosearch},
    on_write({"geosearchstore", -8, kStores, kWriteSlow, kTargetAndSource, geosearchstore},
             overwriting({'z', "geosearchstore"}), replicate_values),
};

}  // namespace geo_cc
}  // namespace

std::span<const CommandSpec> geo_commands() {
    return geo_cc::kCommands;
}

}  // namespace torc
