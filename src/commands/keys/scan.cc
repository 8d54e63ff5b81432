// Commands that walk a database: SCAN in steps, KEYS at once, RANDOMKEY by chance.
#include <string>

#include "base/text/glob.h"
#include "commands/call.h"
#include "commands/families.h"
#include "commands/keys/scan_options.h"
#include "commands/keys/scanned_keys.h"

namespace torc {
namespace {
namespace scan_cc {

void scan(Call& call) {
    const auto start = cursor_argument(call, 1);
    if (!start) return;
    const auto options = scan_options(call, 2, ScanOf::keys);
    if (!options) return;
    ScannedKeys found(call, *options);
    found.reply(std::to_string(found.scan_from(*start)));
}

void keys(Call& call) {
    const std::string_view pattern = call.args[1];
    const bool all = pattern == "*";
    call.keys.narrow_walk(pattern);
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
    call.keys.narrow_walk({});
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
    on_cluster({"scan", -2, kReadonly | kLocksScan, kReadSlow, {}, scan}, Spread::by_cursor, GatherKind::pages),
};

}  // namespace scan_cc
}  // namespace

std::span<const CommandSpec> scan_commands() {
    return scan_cc::kCommands;
}

}  // namespace torc
