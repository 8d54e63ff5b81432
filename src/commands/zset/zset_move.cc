// ZMOVE, BZMOVE and ZMOVEMEMBER, of Redis 8.12.
#include <algorithm>
#include <optional>
#include <string>
#include <unordered_set>
#include <utility>
#include <vector>

#include "commands/blocking.h"
#include "commands/collection_limit.h"
#include "commands/effects/key_events.h"
#include "commands/effects/replica_feed.h"
#include "commands/errors.h"
#include "commands/families.h"
#include "commands/zset/score_range.h"
#include "commands/zset/stored_zset.h"
#include "commands/zset/zset_add.h"
#include "resp/number.h"

namespace torc {
namespace {
namespace zset_move_cc {

struct Member {
    std::string name;
    double score = 0;
};
using Members = std::vector<Member>;

void note_for_replicas(Call& call, const Members& members) {
    std::vector<std::string> scores;
    scores.reserve(members.size());
    std::vector<std::string_view> addition = {"zadd", call.args[2]}, removal = {"zrem", call.args[1]};
    for (const Member& member : members) {
        char digits[kMaxDoubleChars];
        addition.emplace_back(scores.emplace_back(digits, format_double(digits, member.score)));
        addition.emplace_back(member.name);
        removal.emplace_back(member.name);
    }
    call.keys.note_for_replicas(addition);
    call.keys.note_for_replicas(removal);
}

void transfer(Call& call, FoundZset& source, FoundZset& target, const Members& members) {
    std::vector<ZsetElement> elements;
    std::vector<std::string_view> names;
    for (const Member& member : members) {
        elements.push_back({member.name, member.score});
        names.emplace_back(member.name);
    }
    const bool changes_target = put_members(target.value, elements);
    // A refusal doesn't undo changes to the source's pages.
    if (!collection_fits(call, target.value.bytes().size())) return;
    source.value.erase_all(names);
    prepare_zset(call, call.args[1], source);
    if (changes_target) store_zset(call, call.args[2], target.value, target.expire_at_ms);
    store_zset(call, call.args[1], source.value, source.expire_at_ms);
    if (call.keys.is_followed()) note_for_replicas(call, members);
    call.reply.array(members.size());
    for (const Member& member : members) {
        call.reply.array(2);
        call.reply.bulk(member.name);
        call.reply.double_(member.score);
    }
}

/// Moves the members that choose(source, target) returns. It writes no reply if the source is missing.
template <class Choose>
PopResult move_chosen(Call& call, const Choose& choose) {
    auto source = find_zset_to_change(call, call.args[1]);
    if (!source) return PopResult::replied;
    if (call.args[1] == call.args[2]) return call.reply.null_array(), PopResult::replied;
    if (!source->exists) return PopResult::nothing_there;
    auto target = find_zset_to_change(call, call.args[2]);
    if (!target) return PopResult::replied;
    const Members members = choose(source->value, target->value);
    members.empty() ? call.reply.null_array() : transfer(call, *source, *target, members);
    return PopResult::replied;
}

// ---- by rank or score

struct Selection {
    bool from_highest = false;
    std::optional<std::pair<ScoreBound, ScoreBound>> scores;
    size_t max_count = 1;

    Members operator()(const ZsetValue& source, const ZsetValue& /*target*/) const {
        const RankRange ranks =
            scores ? ranks_between(scores->first, scores->second, source) : RankRange{0, source.size()};
        const size_t count = std::min(max_count, ranks.size());
        const size_t first = from_highest ? ranks.end - count : ranks.first;
        Members members;
        source.walk(first, first + count, from_highest, [&](std::string_view name, double score) {
            members.emplace_back(std::string(name), score);
        });
        return members;
    }
};

/// Parses MIN or MAX. Like the next two, it returns nothing after replying with an error.
std::optional<Selection> parse_end(Call& call) {
    const bool from_highest = word_is(call.args[3], "max");
    if (!from_highest && !word_is(call.args[3], "min")) return call.refuse(errors::kSyntax);
    return Selection{.from_highest = from_highest, .scores = {}};
}

std::optional<Selection> parse_scores(Call& call) {
    if (call.args.size() < 6) return call.refuse("ERR wrong number of arguments for 'zmove' command");
    const auto low = parse_score_bound(call.args[4]), high = parse_score_bound(call.args[5]);
    if (!low || !high) return call.refuse(kBadScoreBound);
    return Selection{.scores = std::pair(*low, *high), .max_count = SIZE_MAX};
}

/// Adds the `[COUNT count]` that begins at args[at].
std::optional<Selection> with_count(Call& call, std::optional<Selection> selection, size_t at) {
    if (!selection || call.args.size() == at) return selection;
    if (call.args.size() != at + 2 || !word_is(call.args[at], "count")) return call.refuse(errors::kSyntax);
    const auto count = parse_integer(call.args[at + 1]);
    if (!count || *count < 1) return call.refuse("ERR count should be greater than 0");
    selection->max_count = static_cast<size_t>(*count);
    return selection;
}

/// ZMOVE source target MIN|MAX|BYSCORE min max [COUNT count]
void zmove(Call& call) {
    const auto selection = word_is(call.args[3], "byscore") ? with_count(call, parse_scores(call), 6)
                                                            : with_count(call, parse_end(call), 4);
    if (selection && move_chosen(call, *selection) == PopResult::nothing_there) call.reply.null_array();
}

/// BZMOVE source target MIN|MAX timeout [COUNT count]
void bzmove(Call& call) {
    const auto end = parse_end(call);
    const auto deadline_ms = end ? seconds_deadline(call, call.args[4]) : std::nullopt;
    if (!deadline_ms) return;
    const auto selection = with_count(call, end, 5);
    if (selection && move_chosen(call, *selection) == PopResult::nothing_there)
        wait_for_elements(call, *deadline_ms, &ReplyWriter::null_array);
}

// ---- by name

struct NamedMembers {
    Args names;
    bool only_new = false, only_present = false;  // in the target

    Members operator()(const ZsetValue& source, const ZsetValue& target) const {
        Members members;
        std::unordered_set<std::string_view> seen;
        for (const std::string_view name : names) {
            const std::optional<double> score = seen.insert(name).second ? source.score(name) : std::nullopt;
            if (score && ((!only_new && !only_present) || target.score(name).has_value() == only_present))
                members.emplace_back(std::string(name), *score);
        }
        return members;
    }
};

/// ZMOVEMEMBER source target [NX|XX] MEMBERS count member [member ...] [NX|XX]
void zmovemember(Call& call) {
    NamedMembers named;
    for (size_t at = 3; at < call.args.size(); ++at) {
        const std::string_view word = call.args[at];
        if (word_is(word, "nx") && !named.only_new) {
            named.only_new = true;
        } else if (word_is(word, "xx") && !named.only_present) {
            named.only_present = true;
        } else if (word_is(word, "members") && named.names.empty() && at + 1 < call.args.size()) {
            const auto count = parse_integer(call.args[++at]);
            if (!count || *count <= 0)
                return call.reply.error("ERR Number of members must be a positive integer");
            if (std::cmp_greater_equal(*count, call.args.size() - at))
                return call.reply.error("ERR The `num-members` parameter must match the number of arguments");
            named.names = call.args.subspan(at + 1, static_cast<size_t>(*count));
            at += named.names.size();
        } else {
            return call.reply.error(errors::kSyntax);
        }
    }
    if (named.names.empty()) return call.reply.error("ERR Mandatory argument MEMBERS is missing");
    if (named.only_new && named.only_present)
        return call.reply.error("ERR XX and NX options at the same time are not compatible");
    if (move_chosen(call, named) == PopResult::nothing_there) call.reply.null_array();
}

void move_events(const KeyEvents& events) {
    const Args args = events.args();
    const KeyChange *source = nullptr, *target = nullptr;
    for (const KeyChange& change : events.changes())
        if (!events.emit_common(change)) (change.key == args[1] ? source : target) = &change;
    if (target != nullptr && target->what == KeyChange::What::added) events.add('n', *target, "new");
    if (source != nullptr) {
        events.add('z', *source,
                   word_is(args[3], "min")   ? "zpopmin"
                   : word_is(args[3], "max") ? "zpopmax"
                                             : "zrem");
        if (source->what == KeyChange::What::removed) events.add('g', *source, "del");
    }
    if (target != nullptr) events.add('z', *target, "zadd");
}

void send_notes(ReplicaFeed& feed) {
    for (const std::vector<std::string>& words : feed.notes())
        feed.send_words(std::vector<std::string_view>(std::from_range, words));
}

constexpr KeySpec kMoves[] = {{.flags = kKeyRW | kKeyAccess | kKeyDelete},
                              {.flags = kKeyRW | kKeyUpdate, .begin_index = 2}};
constexpr uint64_t kWriteSlow = kCatWrite | kCatSortedSet | kCatSlow;

constexpr CommandSpec moves(CommandSpec row) {
    return restated(on_write(row, {'z', move_events, kThenDel}, send_notes), send_notes);
}

constexpr CommandSpec kCommands[] = {
    moves({"bzmove", -5, kWrite | kDenyOom | kBlocking, kWriteSlow | kCatBlocking, kMoves, bzmove}),
    moves({"zmove", -4, kWrite | kDenyOom, kWriteSlow, kMoves, zmove}),
    moves({"zmovemember", -6, kWrite | kDenyOom, kWriteSlow, kMoves, zmovemember}),
};

}  // namespace zset_move_cc
}  // namespace

std::span<const CommandSpec> zset_move_commands() {
    return zset_move_cc::kCommands;
}

}  // namespace torc
