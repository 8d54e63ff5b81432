// The commands that pop from sorted sets, with their blocking forms.
#include <algorithm>
#include <optional>

#include "commands/blocking.h"
#include "commands/effects/key_events.h"
#include "commands/effects/replica_feed.h"
#include "commands/errors.h"
#include "commands/families.h"
#include "commands/zset/stored_zset.h"
#include "resp/number.h"

namespace torc {
namespace {
namespace zset_pop_cc {

struct PoppedRanks {
    size_t first = 0, end = 0;
};

PoppedRanks ranks_at_end(const ZsetValue& value, bool highest, int64_t count) {
    const size_t popped = std::min(value.size(), static_cast<size_t>(count));
    return highest ? PoppedRanks{value.size() - popped, value.size()} : PoppedRanks{0, popped};
}

/// Removes the elements, and replies with them in pairs or as a flat array.
void pop(Call& call, std::string_view key, FoundZset& found, bool highest, int64_t count, bool in_pairs) {
    const PoppedRanks ranks = ranks_at_end(found.value, highest, count);
    const size_t popped = ranks.end - ranks.first;
    call.reply.array(in_pairs ? popped : popped * 2);
    const auto reply = [&call, in_pairs](const ZsetElement& element) {
        if (in_pairs) call.reply.array(2);
        call.reply.bulk(element.member);
        call.reply.double_(element.score);
    };
    if (popped == 0) return;
    if (popped == 1) {
        found.value.pop(highest, reply);
    } else {
        found.value.walk(ranks.first, ranks.end, highest,
                         [&](std::string_view member, double score) { reply({member, score}); });
        if (popped == found.value.size()) return (void)call.keys.erase(key);
        found.value.erase_ranks(ranks.first, ranks.end);
    }
    store_zset(call, key, found.value, found.expire_at_ms);
}

void pop_from_one(Call& call, bool highest) {
    if (call.args.size() > 3) return call.reply.error(errors::kSyntax);
    const bool has_count = call.args.size() == 3;
    int64_t count = 1;
    if (has_count) {
        const auto parsed = parse_integer(call.args[2]);
        if (!parsed || *parsed < 0) return call.reply.error("ERR value is out of range, must be positive");
        count = *parsed;
    }
    auto found = find_zset_to_change(call, call.args[1]);
    if (found) pop(call, call.args[1], *found, highest, count, has_count && call.reply.resp3());
}

void zpopmin(Call& call) {
    pop_from_one(call, false);
}
void zpopmax(Call& call) {
    pop_from_one(call, true);
}

struct PopArguments {
    Args keys;
    bool highest = false;
    int64_t count = 1;
};

/// BZPOPMIN key [key ...] timeout
void pop_or_wait(Call& call, bool highest) {
    const auto deadline_ms = seconds_deadline(call, call.args.back());
    if (!deadline_ms) return;
    for (const std::string_view key : call.args.subspan(1, call.args.size() - 2)) {
        auto found = find_zset_to_change(call, key);
        if (!found) return;
        if (!found->exists) continue;
        call.reply.array(3);
        call.reply.bulk(key);
        found->value.pop(highest, [&call](const ZsetElement& element) {
            call.reply.bulk(element.member);
            call.reply.double_(element.score);
        });
        store_zset(call, key, found->value, found->expire_at_ms);
        return;
    }
    wait_for_elements(call, *deadline_ms, &ReplyWriter::null_array);
}

void bzpopmin(Call& call) {
    pop_or_wait(call, false);
}
void bzpopmax(Call& call) {
    pop_or_wait(call, true);
}

/// Parses `numkeys key [key ...] MIN|MAX [COUNT count]` at args[at]. Returns nothing after replying with an
/// error.
std::optional<PopArguments> pop_arguments(Call& call, size_t at) {
    const auto number = parse_integer(call.args[at]);
    if (!number || *number <= 0) return call.refuse("ERR numkeys should be greater than 0");
    const size_t words = call.args.size() - at - 1;
    if (static_cast<uint64_t>(*number) >= words) return call.refuse(errors::kSyntax);
    const auto keys = static_cast<size_t>(*number);
    PopArguments read{.keys = call.args.subspan(at + 1, keys)};
    const Args rest = call.args.subspan(at + 1 + keys);
    if (word_is(rest[0], "max"))
        read.highest = true;
    else if (!word_is(rest[0], "min"))
        return call.refuse(errors::kSyntax);
    if (rest.size() == 1) return read;
    if (rest.size() < 3 || !word_is(rest[1], "count")) return call.refuse(errors::kSyntax);
    const auto count = parse_integer(rest[2]);
    if (!count || *count <= 0) return call.refuse("ERR count should be greater than 0");
    if (rest.size() != 3) return call.refuse(errors::kSyntax);
    read.count = *count;
    return read;
}

PopResult pop_from_first(Call& call, size_t at) {
    const auto wanted = pop_arguments(call, at);
    if (!wanted) return PopResult::replied;
    for (const std::string_view key : wanted->keys) {
        auto found = find_zset_to_change(call, key);
        if (!found) return PopResult::replied;
        if (!found->exists) continue;
        call.reply.array(2);
        call.reply.bulk(key);
        pop(call, key, *found, wanted->highest, wanted->count, true);
        return PopResult::replied;
    }
    return PopResult::nothing_there;
}

void zmpop(Call& call) {
    if (pop_from_first(call, 1) == PopResult::nothing_there) call.reply.null_array();
}

void bzmpop(Call& call) {
    const auto deadline_ms = seconds_deadline(call, call.args[1]);
    if (deadline_ms && pop_from_first(call, 2) == PopResult::nothing_there)
        wait_for_elements(call, *deadline_ms, &ReplyWriter::null_array);
}

void zmpop_events(const KeyEvents& events) {
    events.emit_each(word_after_keys_is(events.args(), 1, "min") ? "zpopmin" : "zpopmax");
}
void bzmpop_events(const KeyEvents& events) {
    events.emit_each(word_after_keys_is(events.args(), 2, "min") ? "zpopmin" : "zpopmax");
}

// Replicas get the form of each blocking command that doesn't block.
void replicate_bzpopmin(ReplicaFeed& feed) {
    feed.send_for_each_key("ZPOPMIN");
}
void replicate_bzpopmax(ReplicaFeed& feed) {
    feed.send_for_each_key("ZPOPMAX");
}
void replicate_bzmpop(ReplicaFeed& feed) {
    feed.send_with_rest({"ZMPOP"}, 2);
}

/// The members follow kFirst other strings in the reply. Only in RESP2 are their scores strings too.
template <size_t kFirst>
void restate_pop(ReplicaFeed& feed) {
    const std::string_view reply = feed.ran().reply;
    const bool has_doubles = reply[reply.rfind('\n', reply.size() - 2) + 1] == ',';
    const std::vector<std::string_view> strings = feed.reply_strings();
    std::vector<std::string_view> words = {"zrem", feed.changes().front()->key};
    for (size_t i = kFirst; i < strings.size(); i += has_doubles ? 1 : 2) words.push_back(strings[i]);
    feed.send_words(words);
}

constexpr uint64_t kWriteFast = kCatWrite | kCatSortedSet | kCatFast;
constexpr uint64_t kWaits = kCatWrite | kCatSortedSet | kCatBlocking;

constexpr CommandSpec kCommands[] = {
    restated(on_write({"bzmpop", -5, kWrite | kBlocking | kMovableKeys, kWaits | kCatSlow, kPopsOneOfLater,
                       bzmpop},
                      {'z', bzmpop_events, kThenDel}, replicate_bzmpop),
             restate_pop<1>),
    restated(
        on_write({"bzpopmax", -3, kWrite | kBlocking | kFast, kWaits | kCatFast, kPopsAllButLast, bzpopmax},
                 {'z', "zpopmax", kThenDel}, replicate_bzpopmax),
        restate_pop<1>),
    restated(
        on_write({"bzpopmin", -3, kWrite | kBlocking | kFast, kWaits | kCatFast, kPopsAllButLast, bzpopmin},
                 {'z', "zpopmin", kThenDel}, replicate_bzpopmin),
        restate_pop<1>),
    restated(on_write({"zmpop", -4, kWrite | kMovableKeys, kCatWrite | kCatSortedSet | kCatSlow, kPopsOneOf,
                       zmpop},
                      {'z', zmpop_events, kThenDel}, replicate_verbatim),
             restate_pop<1>),
    restated(on_write({"zpopmax", -2, kWrite | kFast, kWriteFast, kReadsAndDeletes, zpopmax},
                      {'z', "zpopmax", kThenDel}, replicate_verbatim),
             restate_pop<0>),
    restated(on_write({"zpopmin", -2, kWrite | kFast, kWriteFast, kReadsAndDeletes, zpopmin},
                      {'z', "zpopmin", kThenDel}, replicate_verbatim),
             restate_pop<0>),
};

}  // namespace zset_pop_cc
}  // namespace

std::span<const CommandSpec> zset_pop_commands() {
    return zset_pop_cc::kCommands;
}

}  // namespace torc
