// Commands that walk a database: SCAN in steps, KEYS at once, RANDOMKEY by chance.
#include "base/buffer.h"
#include "base/glob.h"
#include "commands/call.h"
#include "commands/families.h"
#include "commands/keys/scan_options.h"
#include "commands/keys/type_name.h"

namespace torc {
namespace {
namespace scan_cc {

constexpr uint64_t kStepsAhead = 100;
constexpr uint64_t kKeysPerStep = 4;  // about

void scan(Call& call) {
    const auto start = cursor_argument(call, 1);
    if (!start) return;
    const auto options = scan_options(call, 2, ScanOf::keys);
    if (!options) return;
    const auto admits = [&](std::string_view key, ValueType type) {
        return options->matches(key) && (!options->by_type || word_is(type_name(type), options->type));
    };

    // The keys come before the cursor is known, but the cursor is first in the reply.
    Buffer found;
    ReplyWriter keys(found, call.reply.protocol());
    size_t visited = 0;
    size_t admitted = 0;
    uint64_t cursor = *start;
    // Nearly empty tables end the walk by steps, not by keys.
    const auto wanted = static_cast<uint64_t>(options->count);
    uint64_t steps_left = wanted > UINT64_MAX / 10 ? UINT64_MAX : wanted * 10;
    uint64_t before = 0;
    do {
        before = cursor;
        cursor = call.keys.scan(before, [&](std::string_view key, ValueType type) {
            ++visited;
            if (!admits(key, type)) return;
            ++admitted;
            keys.bulk(key);
        });
        // Names that have to be read first aren't counted above; far more than are wanted would be read in vain.
        if (call.keys.unfinished()) steps_left = std::min(steps_left, std::max(kStepsAhead, wanted / kKeysPerStep));
    } while (cursor != 0 && cursor != before && visited < wanted && --steps_left != 0);
    if (call.keys.unfinished()) return;

    call.reply.array(2);
    reply_cursor(call, cursor);
    call.reply.array(admitted);
    call.reply.raw(found.view());
}

void keys(Call& call) {
    const std::string_view pattern = call.args[1];
    const bool all = pattern == "*";
    if (!all) call.keys.narrow_walk(pattern);
    const size_t mark = call.reply.begin_deferred();
    size_t count = 0;
    uint64_t cursor = 0;
    do {
        cursor = call.keys.scan(cursor, [&](std::string_view key, ValueType) {
            if (!all && !glob_matches(pattern, key)) return;
            ++count;
            call.reply.bulk(key);
        });
    } while (cursor != 0);
    call.reply.end_deferred_array(mark, count);
}

void randomkey(Call& call) {
    const auto key = call.keys.random_key();
    if (key)
        call.reply.bulk(*key);
    else
        call.reply.null();
}

constexpr uint64_t kReadSlow = kCatKeyspace | kCatRead | kCatSlow;

constexpr CommandSpec kCommands[] = {
    on_cluster({"keys", 2, kReadonly | kLocksAll, kReadSlow | kCatDangerous, {}, keys},
               Spread::to_nodes, GatherKind::together),
    on_cluster({"randomkey", 1, kReadonly | kLocksRandom, kReadSlow, {}, randomkey},
               Spread::to_nodes, GatherKind::any),
    on_cluster({"scan", -2, kReadonly | kLocksScan, kReadSlow, {}, scan}, Spread::by_cursor),
};

}  // namespace scan_cc
}  // namespace

std::span<const CommandSpec> scan_commands() {
    return scan_cc::kCommands;
}

}  // namespace torc
