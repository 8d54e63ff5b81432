// Sorted sets by their members: adding, removing, scores and ranks.

#include <algorithm>
#include <boost/container/small_vector.hpp>
#include <cmath>
#include <functional>
#include <vector>

#include "commands/effects/key_events.h"
#include "commands/effects/replica_feed.h"
#include "commands/errors.h"
#include "commands/families.h"
#include "commands/lookahead.h"
#include "commands/zset/stored_zset.h"
#include "commands/zset/zset_add.h"
#include "resp/number.h"
#include "types/member_numbers.h"
#include "types/zset/paged_zset.h"

namespace torc {
namespace {

struct AddCounts {
    int64_t added = 0, updated = 0;
};

/// Returns the score that ZADD gives a member, or nothing if the member stays as it is.
std::optional<double> new_score(const AddOptions& options, const std::optional<double>& present,
                                double score) {
    if (!present) return options.only_present ? std::nullopt : std::optional(score);
    if (options.only_new) return std::nullopt;
    if (options.increments) score += *present;
    if ((options.only_greater && score <= *present) || (options.only_less && score >= *present))
        return std::nullopt;
    return score;
}

bool count_change(AddCounts& counts, const std::optional<double>& present, double score) {
    if (!present)
        ++counts.added;
    else if (*present != score)
        ++counts.updated;
    else
        return false;
    return true;
}

AddCounts add_one_by_one(ZsetValue& value, const AddOptions& options, std::span<const ZsetElement> added) {
    AddCounts counts;
    for (const ZsetElement& element : added) {
        const auto decide = [&](const std::optional<double>& present) {
            const auto score = new_score(options, present, element.score);
            return score && count_change(counts, present, *score) ? score : std::nullopt;
        };
        value.change(element.member, std::cref(decide));
    }
    return counts;
}

/// Writes the value once rather than once for each element.
AddCounts add_together(ZsetValue& value, const AddOptions& options, std::span<const ZsetElement> added) {
    AddCounts counts;
    MemberNumbers members(value.size() + added.size());
    std::vector<ZsetElement> elements;
    elements.reserve(value.size() + added.size());
    value.walk(0, value.size(), false, [&](std::string_view member, double score) {
        members.add(member);
        elements.push_back({member, score});
    });
    for (const auto& [member, wanted_score] : added) {
        const auto there = members.find(member);
        const auto present = there ? std::optional(elements[*there].score) : std::nullopt;
        const auto score = new_score(options, present, wanted_score);
        if (!score || !count_change(counts, present, *score)) continue;
        if (there) {
            elements[*there].score = *score;
        } else {
            members.add(member);
            elements.push_back({member, *score});
        }
    }
    if (counts.added + counts.updated != 0) value.assign(std::move(elements));
    return counts;
}

/// A sorted set in pages records only the members that change.
void write_again(BlindWrite& addition, ZsetValue& value, std::span<const ZsetElement> added) {
    for (const ZsetElement& element : added) {
        addition.elements.push_back(element.member);
        if (value.is_paged() && value.erase(element.member)) add_one_by_one(value, {}, {&element, 1});
    }
}

constexpr size_t kMany = 32;

AddCounts add_members(ZsetValue& value, const AddOptions& options, std::span<const ZsetElement> added) {
    return added.size() < kMany || value.is_paged() ? add_one_by_one(value, options, added)
                                                    : add_together(value, options, added);
}

/// ZADD ... INCR and ZINCRBY.
void increment(Call& call, const AddOptions& options, const ZsetElement& by, FoundZset& found) {
    std::optional<double> score;
    bool changes = false;
    const auto decide = [&](const std::optional<double>& present) {
        score = new_score(options, present, by.score);
        changes = score && !std::isnan(*score) && score != present;
        return changes ? score : std::nullopt;
    };
    found.value.change(by.member, std::cref(decide));
    if (!score) return call.reply.null();
    if (std::isnan(*score)) return call.reply.error("ERR resulting score is not a number (NaN)");
    if (changes && !store_zset(call, call.args[1], found.value, found.expire_at_ms, by.member)) return;
    call.reply.double_(*score);
}

using Pairs = boost::container::small_vector<ZsetElement, 4>;

/// Parses the scores and members from args[first] on. Returns false after replying with an error.
bool read_pairs(Call& call, size_t first, Pairs& pairs) {
    pairs.reserve((call.args.size() - first) / 2);
    for (size_t i = first; i < call.args.size(); i += 2) {
        const auto score = parse_score(call.args[i]);
        if (!score) return refuse_with(call, errors::kNotFloat);
        pairs.push_back({call.args[i + 1], *score});
    }
    return true;
}

void zadd(Call& call) {
    AddOptions options;
    size_t at = 2;
    for (; at < call.args.size(); ++at) {
        const std::string_view word = call.args[at];
        if (!word.empty() && word[0] <= '9') break;  // most scores, and no option
        if (word_is(word, "nx"))
            options.only_new = true;
        else if (word_is(word, "xx"))
            options.only_present = true;
        else if (word_is(word, "gt"))
            options.only_greater = true;
        else if (word_is(word, "lt"))
            options.only_less = true;
        else if (word_is(word, "ch"))
            options.count_changed = true;
        else if (word_is(word, "incr"))
            options.increments = true;
        else
            break;
    }
    const size_t words = call.args.size() - at;
    if (words == 0 || words % 2 != 0) return call.reply.error(errors::kSyntax);
    if (options.only_new && options.only_present)
        return call.reply.error("ERR XX and NX options at the same time are not compatible");
    if (options.only_new + options.only_greater + options.only_less > 1)
        return call.reply.error("ERR GT, LT, and/or NX options at the same time are not compatible");
    if (options.increments && words > 2)
        return call.reply.error("ERR INCR option supports a single increment-element pair");
    Pairs pairs;
    if (read_pairs(call, at, pairs)) add_to_zset(call, options, pairs);
}

void zincrby(Call& call) {
    Pairs pairs;
    if (read_pairs(call, 2, pairs)) add_to_zset(call, {.increments = true}, pairs);
}

void zrem(Call& call) {
    const std::string_view key = call.args[1];
    const Args members = call.args.subspan(2);
    auto found = find_zset_to_change(call, key);
    if (!found) return;
    ZsetValue& value = found->value;
    if (value.is_paged()) {
        const auto removed = static_cast<int64_t>(value.erase_all(members));
        if (removed != 0) store_zset(call, key, value, found->expire_at_ms);
        return call.reply.integer(removed);
    }
    std::vector<size_t> ranks;
    if (members.size() < kMany) {
        for (const std::string_view member : members)
            if (const auto rank = value.rank(member)) ranks.push_back(*rank);
    } else {
        MemberNumbers table(value.size());
        value.walk(0, value.size(), false, [&](std::string_view member, double) { table.add(member); });
        for (const std::string_view member : members)
            if (const auto rank = table.find(member)) ranks.push_back(*rank);
    }
    if (ranks.empty()) return call.reply.integer(0);
    std::sort(ranks.begin(), ranks.end());
    ranks.erase(std::unique(ranks.begin(), ranks.end()), ranks.end());
    value.erase_ranks(ranks);
    if (store_zset(call, key, value, found->expire_at_ms))
        call.reply.integer(static_cast<int64_t>(ranks.size()));
}

void reply_score(Call& call, const std::optional<double>& score) {
    score ? call.reply.double_(*score) : call.reply.null();
}

void zscore(Call& call) {
    const auto found = find_zset(call, call.args[1]);
    if (found) reply_score(call, found->value.score(call.args[2]));
}

void zmscore(Call& call) {
    const auto found = find_zset(call, call.args[1]);
    if (!found) return;
    call.reply.array(call.args.size() - 2);
    for (const std::string_view member : call.args.subspan(2)) reply_score(call, found->value.score(member));
}

void zcard(Call& call) {
    const auto found = find_zset(call, call.args[1]);
    if (found) call.reply.integer(static_cast<int64_t>(found->value.size()));
}

void rank(Call& call, bool from_end) {
    if (call.args.size() > 4) return call.reply.error(errors::wrong_arity(call.spec.name));
    const bool with_score = call.args.size() == 4;
    if (with_score && !word_is(call.args[3], "withscore")) return call.reply.error(errors::kSyntax);
    const auto found = find_zset(call, call.args[1]);
    if (!found) return;
    const auto rank = found->value.rank(call.args[2]);
    if (!rank) return with_score ? call.reply.null_array() : call.reply.null();
    if (with_score) call.reply.array(2);
    call.reply.integer(static_cast<int64_t>(from_end ? found->value.size() - 1 - *rank : *rank));
    if (with_score) call.reply.double_(found->value.score_at(*rank));
}

void zrank(Call& call) {
    rank(call, false);
}
void zrevrank(Call& call) {
    rank(call, true);
}

void zadd_events(const KeyEvents& events) {
    const Args args = events.args();
    for (size_t i = 2; i < args.size() && !parse_double(args[i]); ++i)
        if (word_is(args[i], "incr")) return events.emit_each("zincr");
    events.emit_each("zadd");
}

/// The first round names the page with the member's score, and the second one the leaf that has the member.
bool prefetch_both_orders(const Lookahead& ahead, const PagedZset& zset, std::string_view member) {
    if (!zset.is_worth_prefetching()) return false;
    if (ahead.round == 0)
        zset.prefetch_score(ahead.element.emplace(member));
    else if (const auto score = zset.score(member))
        zset.prefetch_leaf({member, *score});
    return ahead.round == 0;
}

/// For COMMAND key member ...
bool prefetch_score(const Lookahead& ahead) {
    if (ahead.type == ValueType::zset) PagedZset(ahead.pages, ahead.record).prefetch_score(ahead.args[2]);
    return false;
}
bool prefetch_rank(const Lookahead& ahead) {
    return ahead.type == ValueType::zset &&
           prefetch_both_orders(ahead, PagedZset(ahead.pages, ahead.record), ahead.args[2]);
}

/// For COMMAND key ... number member
bool prefetch_increment(const Lookahead& ahead) {
    return ahead.type == ValueType::zset &&
           prefetch_both_orders(ahead, PagedZset(ahead.pages, ahead.record), ahead.args.back());
}
bool prefetch_addition(const Lookahead& ahead) {
    if (ahead.type != ValueType::zset) return false;
    const PagedZset zset(ahead.pages, ahead.record);
    if (ahead.round == 0 && zset.is_worth_prefetching())
        if (const auto score = parse_score(ahead.args[ahead.args.size() - 2]))
            zset.prefetch_leaf({ahead.args.back(), *score});
    return prefetch_both_orders(ahead, zset, ahead.args.back());
}

constexpr uint64_t kReadFast = kCatRead | kCatSortedSet | kCatFast;
constexpr uint64_t kWriteFast = kCatWrite | kCatSortedSet | kCatFast;

constexpr CommandSpec kCommands[] = {
    blind_if(adds_without_options,
             on_write(with_prefetch({"zadd", -4, kWrite | kDenyOom | kFast, kWriteFast, kUpdates, zadd},
                                    prefetch_addition),
                      {'z', zadd_events}, replicate_verbatim)),
    {"zcard", 2, kReadonly | kFast, kReadFast, kMeasures, zcard},
    on_write(with_prefetch({"zincrby", 4, kWrite | kDenyOom | kFast, kWriteFast, kReadsAndUpdates, zincrby},
                           prefetch_increment),
             {'z', "zincr"}, replicate_verbatim),
    with_prefetch({"zmscore", -3, kReadonly | kFast, kReadFast, kReads, zmscore}, prefetch_score),
    with_prefetch({"zrank", -3, kReadonly | kFast, kReadFast, kReads, zrank}, prefetch_rank),
    on_write(with_prefetch({"zrem", -3, kWrite | kFast, kWriteFast, kDeletes, zrem}, prefetch_rank),
             {'z', "zrem", kThenDel}, replicate_verbatim),
    with_prefetch({"zrevrank", -3, kReadonly | kFast, kReadFast, kReads, zrevrank}, prefetch_rank),
    with_prefetch({"zscore", 3, kReadonly | kFast, kReadFast, kReads, zscore}, prefetch_score),
};

}  // namespace

bool put_members(ZsetValue& value, std::span<const ZsetElement> members) {
    const AddCounts counts = add_members(value, {}, members);
    return counts.added + counts.updated != 0;
}

void add_to_zset(Call& call, const AddOptions& options, std::span<const ZsetElement> added) {
    const std::string_view key = call.args[1];
    auto found = find_zset_to_change(call, key);
    if (!found) return;
    if (options.increments) return increment(call, options, added[0], *found);
    const AddCounts counts = add_members(found->value, options, added);
    const int64_t changed = counts.added + counts.updated;
    if (call.blind != nullptr) write_again(*call.blind, found->value, added);
    if ((changed != 0 || call.blind != nullptr) && !store_zset(call, key, found->value, found->expire_at_ms))
        return;
    call.reply.integer(options.count_changed ? changed : counts.added);
}

std::span<const CommandSpec> zset_commands() {
    return kCommands;
}

}  // namespace torc
