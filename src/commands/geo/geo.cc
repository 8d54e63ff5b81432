// Places on the globe, kept as members of a sorted set whose scores are geohashes. Searching is in
// geo_search.cc.
#include <vector>

#include "commands/effects/replica_feed.h"
#include "commands/errors.h"
#include "commands/families.h"
#include "commands/geo/geo_arguments.h"
#include "commands/zset/stored_zset.h"
#include "commands/zset/zset_add.h"

namespace torc {
namespace {
namespace geo_cc {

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

constexpr uint64_t kReadSlow = kCatRead | kCatGeo | kCatSlow;

constexpr CommandSpec kCommands[] = {
    on_write({"geoadd", -5, kWrite | kDenyOom, kCatWrite | kCatGeo | kCatSlow, kUpdates, geoadd},
             {'z', "zadd"}, replicate_verbatim),
    {"geodist", -4, kReadonly, kReadSlow, kReads, geodist},
    {"geohash", -2, kReadonly, kReadSlow, kReads, geohash},
    {"geopos", -2, kReadonly, kReadSlow, kReads, geopos},
};

}  // namespace geo_cc
}  // namespace

std::span<const CommandSpec> geo_commands() {
    return geo_cc::kCommands;
}

}  // namespace torc
