// The basic set commands. Set algebra is in set_algebra.cc.
#include <string>
#include <vector>

#include "base/random/thread_rng.h"
#include "commands/collection_limit.h"
#include "commands/effects/key_events.h"
#include "commands/effects/replica_feed.h"
#include "commands/errors.h"
#include "commands/families.h"
#include "commands/keys/collection_scan.h"
#include "commands/large_values.h"
#include "commands/random_count.h"
#include "commands/set/set_access.h"

namespace torc {
namespace {
namespace set_cc {

/// A set in pages records only the members that change.
void write_again(BlindWrite& addition, SetValue& set, Args members, const SetLimits& limits) {
    addition.elements.assign(members.begin(), members.end());
    for (const std::string_view member : members)
        if (set.is_paged() && set.erase(member)) set.add(member, limits);
}

void sadd(Call& call) {
    auto found = find_set_to_change(call, call.args[1]);
    if (!found) return;
    const Args members = call.args.subspan(2);
    const SetLimits limits = set_limits(call);
    const bool was_outgrown = found->members.outgrown();
    found->members.expect(members[0], members.size(), limits);
    int64_t added = 0;
    for (const std::string_view member : members) added += found->members.add(member, limits);
    if (call.blind != nullptr) write_again(*call.blind, found->members, members, limits);
    // Even without a new member its encoding may have changed.
    const bool changed = added != 0 || found->members.outgrown() != was_outgrown || call.blind != nullptr;
    if (!changed || store_set(call, call.args[1], *found)) call.reply.integer(added);
}

void srem(Call& call) {
    auto found = find_set_to_change(call, call.args[1]);
    if (!found) return;
    const auto removed = static_cast<int64_t>(found->members.erase_all(call.args.subspan(2)));
    if (removed == 0 || store_set(call, call.args[1], *found)) call.reply.integer(removed);
}

void sismember(Call& call) {
    auto found = find_set(call, call.args[1]);
    if (found) call.reply.integer(found->members.contains(call.args[2]));
}

void smismember(Call& call) {
    auto found = find_set(call, call.args[1]);
    if (!found) return;
    const Args members = call.args.subspan(2);
    call.reply.array(members.size());
    for (const std::string_view member : members) call.reply.integer(found->members.contains(member));
}

void smembers(Call& call) {
    auto found = find_set(call, call.args[1]);
    if (!found) return;
    call.reply.set(found->members.size());
    found->members.walk([&](std::string_view member) { call.reply.bulk(member); });
}

void scard(Call& call) {
    const auto found = find_set(call, call.args[1]);
    if (found) call.reply.integer(static_cast<int64_t>(found->members.size()));
}

void smove(Call& call) {
    const std::string_view from = call.args[1];
    const std::string_view to = call.args[2];
    const std::string_view member = call.args[3];
    auto source = find_set_to_change(call, from);
    if (!source) return;
    if (!source->exists) return call.reply.integer(0);
    auto target = find_set_to_change(call, to);
    if (!target) return;
    if (from == to) return call.reply.integer(source->members.contains(member));
    if (!source->members.contains(member)) return call.reply.integer(0);
    const SetLimits limits = set_limits(call);
    if (!target->exists) target->members.expect(member, 1, limits);
    const bool grows = target->members.add(member, limits);
    // A refusal doesn't undo changes to the source's pages.
    if (grows && !collection_fits(call, target->members.bytes().size())) return;
    source->members.erase(member);
    if (!source->members.empty()) prepare_put(call.keys, from, source->members.bytes(), source->expire_at_ms);
    if (grows) store_set(call, to, *target);
    store_set(call, from, *source);
    call.reply.integer(1);
}

void sscan(Call& call) {
    const auto cursor = cursor_argument(call, 2);
    if (!cursor) return;
    auto found = find_set(call, call.args[1]);
    if (!found) return;
    SetValue& set = found->members;
    scan_collection(call, ScanOf::members, !found->exists, [&](const ScanOptions& options, ScanBatch& batch) {
        const auto add = [&](std::string_view member) {
            if (options.matches(member)) batch.add(member);
        };
        if (set.outgrown()) return set.scan(*cursor, static_cast<uint64_t>(options.count), add);
        set.walk(add);  // Redis returns a small one whole
        return uint64_t{0};
    });
}

void srandmember(Call& call) {
    if (call.args.size() > 3) return call.reply.error(errors::kSyntax);
    const bool one = call.args.size() == 2;
    const auto count = one ? 1 : random_count_argument(call, call.args[2]);
    if (!count) return;
    auto found = find_set(call, call.args[1]);
    if (!found) return;
    const uint64_t size = found->members.size();
    if (size == 0 && one) return call.reply.null();
    if (size == 0 || *count == 0) return call.reply.array(0);
    if (!one)
        call.reply.array(*count < 0 ? static_cast<uint64_t>(-*count)
                                    : std::min(static_cast<uint64_t>(*count), size));
    Rng& rng = thread_rng();
    choose_places(call.reply, rng, size, *count, [&](const std::vector<uint64_t>& places) {
        found->members.walk_places(places, [&](std::string_view member) { call.reply.bulk(member); });
    });
}

/// As in Redis, a set that has lost most of its members gets the encoding of a new one.
void renew_encoding(Call& call, SetValue& set) {
    const SetLimits limits = set_limits(call);
    SetValue renewed;
    set.walk([&](std::string_view member) {
        if (renewed.empty()) renewed.expect(member, 1, limits);
        renewed.add(member, limits);
    });
    set = std::move(renewed);
}

void spop(Call& call) {
    if (call.args.size() > 3) return call.reply.error(errors::kSyntax);
    const bool one = call.args.size() == 2;
    const auto count = one ? 1 : parse_integer(call.args[2]);
    if (!count || *count < 0) return call.reply.error("ERR value is out of range, must be positive");
    auto found = find_set_to_change(call, call.args[1]);
    if (!found) return;
    const uint64_t size = found->members.size();
    if (size == 0 && one) return call.reply.null();
    if (size == 0 || *count == 0) return call.reply.set(0);

    constexpr uint64_t kFewLeft = 5;  // popped members per remaining one
    const uint64_t taken = std::min(static_cast<uint64_t>(*count), size);
    if (!one) call.reply.set(taken);
    const auto reply = [&call](std::string_view member) { call.reply.bulk(member); };
    if (taken == size) {
        found->members.walk(reply);
        call.keys.erase(call.args[1]);
        return;
    }
    found->members.pop(distinct_places(thread_rng(), size, taken), reply);
    if (found->members.outgrown() && (size - taken) * kFewLeft <= taken) renew_encoding(call, found->members);
    store_set(call, call.args[1], *found);
}

/// Sends the members that were drawn, which the reply lists.
void restate_spop(ReplicaFeed& feed) {
    std::vector<std::string_view> words = feed.reply_strings();
    words.insert(words.begin(), {"SREM", feed.args()[1]});
    feed.send_words(words);
}

void replicate_spop(ReplicaFeed& feed) {
    feed.changes().front()->what == KeyChange::What::removed ? feed.send_values() : restate_spop(feed);
}

void restate_smove(ReplicaFeed& feed) {
    const Args args = feed.args();
    for (const KeyChange* const change : feed.changes())
        feed.send({change->key == args[1] ? "srem" : "sadd", change->key, args[3]});
}

void smove_events(const KeyEvents& events) {
    events.emit_in_order({{events.args()[1], "srem"}, {events.args()[2], "sadd"}});
}

constexpr KeySpec kMoves[] = {{.flags = kKeyRW | kKeyAccess | kKeyDelete},
                              {.flags = kKeyRW | kKeyInsert, .begin_index = 2}};

constexpr uint64_t kReadFast = kCatRead | kCatSet | kCatFast;
constexpr uint64_t kReadSlow = kCatRead | kCatSet | kCatSlow;
constexpr uint64_t kWriteFast = kCatWrite | kCatSet | kCatFast;

constexpr CommandSpec kCommands[] = {
    blind<Blindness::adds>(on_write(
        with_prefetch({"sadd", -3, kWrite | kDenyOom | kFast, kWriteFast, kInserts, sadd}, prefetch_member),
        {'s', "sadd"}, replicate_verbatim)),
    {"scard", 2, kReadonly | kFast, kReadFast, kMeasures, scard},
    with_prefetch({"sismember", 3, kReadonly | kFast, kReadFast, kMeasures, sismember}, prefetch_member),
    {"smembers", 2, kReadonly, kReadSlow, kReads, smembers},
    with_prefetch({"smismember", -3, kReadonly | kFast, kReadFast, kReads, smismember}, prefetch_member),
    restated(on_write({"smove", 4, kWrite | kFast, kWriteFast, kMoves, smove}, {'s', smove_events, kThenDel},
                      replicate_verbatim),
             restate_smove),
    on_write(with_prefetch({"srem", -3, kWrite | kFast, kWriteFast, kDeletes, srem}, prefetch_member),
             {'s', "srem", kThenDel}, replicate_verbatim),
    {"sscan", -3, kReadonly, kReadSlow, kReads, sscan},
    restated(on_write({"spop", -2, kWrite | kFast, kWriteFast, kReadsAndDeletes, spop},
                      {'s', "spop", kThenDel}, replicate_spop),
             restate_spop),
    {"srandmember", -2, kReadonly, kReadSlow, kReads, srandmember},
};

}  // namespace set_cc
}  // namespace

std::span<const CommandSpec> set_commands() {
    return set_cc::kCommands;
}

}  // namespace torc
