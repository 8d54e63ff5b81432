#include "sim/mixed_commands.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <span>
#include <utility>

namespace torc {
namespace {

// fill() replaces each single capital by a random argument. The words after `+` are repeated.
using Patterns = std::span<const std::string_view>;

constexpr std::string_view kOfAnyType[] = {
    "DEL K",
    "SET K V",
    "PEXPIRE K T",
    "PEXPIRE K T GT",
    "PERSIST K",
    "RENAME K O",
    "COPY K O REPLACE",
    "SORT K ALPHA STORE O",
    "DUMP K",
    "EVAL redis.call('RESTORE',KEYS[2],0,redis.call('DUMP',KEYS[1]),'REPLACE') 2 K O"};
constexpr std::string_view kOfSeveralSlots[] = {
    "RENAME K X", "MSETNX K V X V", "BLPOP K X 0.05",
    "EVAL redis.call('DEL',KEYS[1])redis.call('COPY',ARGV[1],KEYS[1]) 1 K X"};
constexpr std::string_view kOfLists[] = {
    "RPUSH K + V",          "LPUSH K + E",          "RPUSH K + E",  "LPOP K N",     "RPOP K",
    "LSET K I V",           "LINSERT K BEFORE E V", "LREM K I E",   "LTRIM K N -2", "LMOVE K O LEFT RIGHT",
    "LMOVE K K RIGHT LEFT", "BLPOP K O 0.05",       "LRANGE K I -1"};
constexpr std::string_view kOfHashes[] = {"HSET K + E V",
                                          "HSET K + E N",
                                          "HDEL K E E E",
                                          "HINCRBY K E I",
                                          "HINCRBY K e1 I",
                                          "HINCRBYFLOAT K E 0.25",
                                          "HPEXPIRE K T FIELDS 2 E E",
                                          "HPERSIST K FIELDS 1 E",
                                          "HSETEX K PX T FIELDS 1 E N",
                                          "HGETDEL K FIELDS 1 E",
                                          "HGETALL K"};
constexpr std::string_view kOfSets[] = {"SADD K + E", "SADD K + P",  "SADD K V",          "SREM K + E",
                                        "SPOP K N",   "SMOVE K O E", "SUNIONSTORE O K X", "SMEMBERS K"};
constexpr std::string_view kOfSortedSets[] = {
    "ZADD K + I E",        "ZADD K GT + P E", "ZADD K I V",    "ZINCRBY K I E",   "ZINCRBY K 0.1 e1",
    "ZADD K inf E",        "ZREM K E E E",    "ZPOPMIN K N",   "BZPOPMAX K 0.05", "ZREMRANGEBYSCORE K I I",
    "ZUNIONSTORE O 2 K X", "ZRANGE K 0 N",    "GEOADD K I I E"};
constexpr std::string_view kOfStreams[] = {
    "XADD K * + E V",
    "XADD K * E N",
    "XADD K * E N",
    "XADD K MAXLEN 30 * E N",
    "XTRIM K MAXLEN N",
    "XGROUP CREATE K G 0 MKSTREAM",
    "XGROUP DESTROY K g1",
    "XGROUP SETID K G 0",
    "XGROUP DELCONSUMER K G N",
    "XREADGROUP GROUP G N COUNT N STREAMS K >",
    "XREADGROUP GROUP G N BLOCK 50 STREAMS K >",
    "XAUTOCLAIM K G N 0 0 COUNT 3",
    "EVAL redis.call('XACK',KEYS[1],ARGV[1],redis.call('XPENDING',KEYS[1],ARGV[1])[2]) 1 K G",
    "EVAL redis.call('XDEL',KEYS[1],redis.call('XRANGE',KEYS[1],'-','+')[ARGV[1]+1][1]) 1 K N"};
constexpr std::string_view kOfStrings[] = {
    "APPEND K V", "SETRANGE K P V", "SETBIT K P 1", "BITFIELD K INCRBY u16 P I",
    "INCRBY K I", "DEL K",          "PFADD K + E",  "GETRANGE K P -1"};
constexpr std::string_view kOfDocuments[] = {R"(JSON.SET K $ {"n":0,"text":"","list":[],"map":{}})",
                                             R"(JSON.SET K $ {"n":1,"text":"a","list":[1],"map":{}} NX)",
                                             "JSON.SET K M J",
                                             "JSON.SET K M J",
                                             "JSON.MSET K M J O M N",
                                             R"(JSON.MERGE K $.map {"e1":null,"e2":[2]})",
                                             "JSON.DEL K M",
                                             "JSON.NUMINCRBY K $.n I",
                                             "JSON.STRAPPEND K $.text J",
                                             "JSON.ARRAPPEND K $.list + J",
                                             "JSON.ARRPOP K $.list I",
                                             "JSON.ARRTRIM K $.list N 40",
                                             "JSON.GET K M"};
constexpr std::string_view kOfBloomFilters[] = {"BF.ADD K V",
                                                "BF.ADD K E",
                                                "BF.MADD K + E",
                                                "BF.RESERVE K 0.01 20",
                                                "BF.RESERVE K 0.001 5000 NONSCALING",
                                                "BF.INSERT K CAPACITY 10 EXPANSION 4 ITEMS + P",
                                                "BF.MEXISTS K + E",
                                                "BF.CARD K"};

struct Family {
    std::string_view type;
    Patterns patterns;
};
/// JSON comes last, so that it can be left out.
constexpr Family kFamilies[] = {{"list", kOfLists},
                                {"hash", kOfHashes},
                                {"set", kOfSets},
                                {"zset", kOfSortedSets},
                                {"stream", kOfStreams},
                                {"string", kOfStrings},
                                {"MBbloom--", kOfBloomFilters},
                                {"ReJSON-RL", kOfDocuments}};

/// The script's arguments are commands, each behind the number of its words.
constexpr std::string_view kSeveralCommands =
    "local at = 1 while ARGV[at] do "
    "local last = at + ARGV[at] redis.pcall(unpack(ARGV, at + 1, last)) at = last + 1 end";

}  // namespace

MixedCommands::MixedCommands(uint64_t seed, bool spans_slots, bool has_json)
    : rng_(seed), spans_slots_(spans_slots), family_count_(std::size(kFamilies) - (has_json ? 0 : 1)) {
    for (size_t& family : families_) family = rng_.below(family_count_);
}

std::string MixedCommands::fill(std::string_view word) {
    constexpr uint64_t kDayMs = 86'400'000;
    switch (word.size() == 1 ? word[0] : ' ') {
        case 'K':
            return std::string(key());
        case 'O':  // the other key of its slot
            return std::string(kMixedKeys[key_ ^ 1]);
        case 'X':  // a key of another slot
            return std::string(kMixedKeys[key_ ^ 2]);
        case 'E':
            return fmt::format("e{}", rng_.below(80));
        case 'G':
            return fmt::format("g{}", rng_.below(2));
        case 'V':
            return fmt::format("{:.<{}}", rng_.below(1000), 1 + rng_.below(rng_.one_in(40) ? 3000 : 30));
        case 'J':  // a JSON string
            return fmt::format("\"{}\"", fill("V"));
        case 'M':  // the path of a member in a JSON document
            return "$.map." + fill("E");
        case 'N':
            return std::to_string(rng_.below(6));
        case 'I':
            return std::to_string(static_cast<int64_t>(rng_.below(21)) - 10);
        case 'P':
            return std::to_string(rng_.below(24'000));
        case 'T':
            return std::to_string((rng_.one_in(2) ? kDayMs : 1) + rng_.below(2000));
        default:
            return std::string(word);
    }
}

std::vector<std::string> MixedCommands::draw() {
    Patterns patterns = rng_.one_in(20) ? kOfAnyType : kFamilies[families_[key_]].patterns;
    if (spans_slots_ && rng_.one_in(30)) patterns = kOfSeveralSlots;
    std::vector<std::string> words;
    std::vector<std::string_view> repeated;
    bool repeats = false;
    for (const auto part : std::views::split(patterns[rng_.below(patterns.size())], ' ')) {
        const std::string_view word(part.begin(), part.end());
        if (repeats)
            repeated.push_back(word);
        else if (word == "+")
            repeats = true;
        else
            words.push_back(fill(word));
    }
    for (uint64_t times = 1 + rng_.below(rng_.one_in(8) ? 60 : 3); times > 0; --times)
        for (const std::string_view word : repeated) words.push_back(fill(word));
    return words;
}

std::vector<std::string> MixedCommands::draw_script() {
    std::vector<std::string> words = {"EVAL", std::string(kSeveralCommands), "2", fill("K"), fill("O")};
    for (uint64_t left = 2 + rng_.below(4); left > 0; --left) {
        key_ ^= rng_.one_in(3) ? 1 : 0;
        const std::vector<std::string> command = draw();
        words.push_back(std::to_string(command.size()));
        words.insert(words.end(), command.begin(), command.end());
    }
    return words;
}

std::vector<std::string> MixedCommands::next() {
    if (is_type_wrong_) return {"TORC.WITH", "R", "one", "TYPE", fill("K")};
    key_ = rng_.below(kMixedKeys.size());
    std::vector<std::string> words = rng_.one_in(8) ? draw_script() : draw();
    // This lets the smaller side of a partition write too.
    if (rng_.one_in(2)) words.insert(words.begin(), {"TORC.WITH", "R", "one", "W", "one"});
    return words;
}

void MixedCommands::hear(const ReplyTree& reply) {
    if (!std::exchange(is_type_wrong_, false)) {
        is_type_wrong_ = reply.is_error("WRONGTYPE Operation") || reply.is_error("WRONGTYPE Existing");
        if (rng_.one_in(50)) families_[key_] = rng_.below(family_count_);
    } else if (const Family* const family = std::ranges::find(kFamilies, reply.text, &Family::type);
               family != std::end(kFamilies)) {
        families_[key_] = static_cast<size_t>(family - kFamilies);
    }
}

}  // namespace torc
