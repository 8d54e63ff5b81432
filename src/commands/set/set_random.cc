// SRANDMEMBER and SPOP.
#include <string>
#include <vector>

#include "base/random/thread_rng.h"
#include "commands/effects/replica_feed.h"
#include "commands/errors.h"
#include "commands/families.h"
#include "commands/random_count.h"
#include "commands/set/set_access.h"

namespace torc {
namespace {
namespace set_random_cc {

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
    Rng& rng = thread_rng();
    const std::vector<uint64_t> places = distinct_places(rng, size, taken);
    if (!one) call.reply.set(taken);
    std::vector<std::string> members;  // kept for a paged set, where a second search is costly
    found->members.walk_places(places, [&](std::string_view member) {
        call.reply.bulk(member);
        if (found->members.is_paged() && taken != size) members.emplace_back(member);
    });
    if (taken == size) {
        call.keys.erase(call.args[1]);
        return;
    }
    if (found->members.is_paged())
        for (const std::string& member : members) found->members.erase(member);
    else
        found->members.erase_places(places);
    if (found->members.outgrown() && (size - taken) * kFewLeft <= taken) renew_encoding(call, found->members);
    store_set(call, call.args[1], *found);
}

/// Sends the members that were drawn, which the reply lists.
void replicate_spop(ReplicaFeed& feed) {
    if (feed.changes().front()->what == KeyChange::What::removed) return feed.send_values();
    std::vector<std::string_view> words = feed.reply_strings();
    words.insert(words.begin(), {"SREM", feed.args()[1]});
    feed.send_words(words);
}

constexpr KeySpec kReads[] = {{.flags = kKeyRO | kKeyAccess}};
constexpr KeySpec kTakes[] = {{.flags = kKeyRW | kKeyAccess | kKeyDelete}};

constexpr CommandSpec kCommands[] = {
    on_write({"spop", -2, kWrite | kFast, kCatWrite | kCatSet | kCatFast, kTakes, spop},
             {'s', "spop", kThenDel}, replicate_spop),
    {"srandmember", -2, kReadonly, kCatRead | kCatSet | kCatSlow, kReads, srandmember},
};

}  // namespace set_random_cc
}  // namespace

std::span<const CommandSpec> set_random_commands() {
    return set_random_cc::kCommands;
}

}  // namespace torc
