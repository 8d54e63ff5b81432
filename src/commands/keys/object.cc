// OBJECT: what the store knows about a value beside its bytes.
#include "base/config/config.h"
#include "commands/call.h"
#include "commands/effects/key_events.h"
#include "commands/errors.h"
#include "commands/families.h"
#include "commands/help_reply.h"
#include "commands/keys/value_encoding.h"
#include "commands/node_view.h"
#include "commands/string/string_encoding.h"
#include "resp/number.h"

namespace torc {

std::string_view string_encoding(std::string_view bytes) {
    if (parse_integer(bytes)) return "int";
    return bytes.size() <= kMostEmbedded ? "embstr" : "raw";
}

namespace {
namespace object_cc {

constexpr std::string_view kNoFrequency =
    "ERR An LFU maxmemory policy is not selected, access frequency not tracked. Please note that when "
    "switching between policies at runtime LRU and LFU data will take some time to adjust.";
constexpr std::string_view kNoIdleTime =
    "ERR An LFU maxmemory policy is selected, idle time not tracked. Please note that when switching between "
    "policies at runtime LRU and LFU data will take some time to adjust.";

bool counts_frequency(Call& call) {
    return call.node.config().text("maxmemory-policy").find("lfu") != std::string::npos;
}

/// False, with a null replied, when there's no such key.
bool key_exists(Call& call) {
    if (call.keys.ask(call.args[2])) return true;
    call.reply.null();
    return false;
}

void encoding(Call& call) {
    const auto value = call.keys.ask(call.args[2]);
    if (!value) return call.reply.null();
    call.reply.bulk(value_encoding(call, call.args[2], *value));
}

void frequency(Call& call) {
    if (!key_exists(call)) return;
    if (!counts_frequency(call)) return call.reply.error(kNoFrequency);
    call.reply.integer(call.keys.frequency(call.args[2]));
}

void idletime(Call& call) {
    if (!key_exists(call)) return;
    if (counts_frequency(call)) return call.reply.error(kNoIdleTime);
    call.reply.integer(static_cast<int64_t>(call.keys.idle_seconds(call.args[2])));
}

// Values are never shared here, not even small integers.
void refcount(Call& call) {
    if (key_exists(call)) call.reply.integer(1);
}

constexpr std::string_view kHelp[] = {
    "ENCODING <key>", "    Show the encoding of the key's value.",
    "FREQ <key>",     "    Show the key's logarithmic access frequency (LFU policies only).",
    "IDLETIME <key>", "    Show the seconds since the key was last used (other policies only).",
    "REFCOUNT <key>", "    Show the value's reference count.",
};

void help(Call& call) {
    reply_help(call, "OBJECT", kHelp);
}

/// OBJECT emits no "keymiss" for an absent key.
void events_without_misses(const KeyEvents& events) {
    for (const KeyChange& change : events.changes())
        if (change.what != KeyChange::What::missed) events.emit_common(change);
}

constexpr KeySpec kKeyIsSecond[] = {{.flags = kKeyRO, .begin_index = 2}};
constexpr uint64_t kReadSlow = kCatKeyspace | kCatRead | kCatSlow;

constexpr CommandSpec kSubcommands[] = {
    with_events({"encoding", 3, kReadonly, kReadSlow, kKeyIsSecond, encoding}, {'g', events_without_misses}),
    with_events({"freq", 3, kReadonly | kShowsUse, kReadSlow, kKeyIsSecond, frequency},
                {'g', events_without_misses}),
    {"help", 2, kLoading | kStale, kCatKeyspace | kCatSlow, {}, help},
    with_events({"idletime", 3, kReadonly | kShowsUse, kReadSlow, kKeyIsSecond, idletime},
                {'g', events_without_misses}),
    with_events({"refcount", 3, kReadonly, kReadSlow, kKeyIsSecond, refcount}, {'g', events_without_misses}),
};

constexpr CommandSpec kCommands[] = {
    {"object", -2, 0, kCatSlow, {}, nullptr, kSubcommands},
};

}  // namespace object_cc
}  // namespace

std::span<const CommandSpec> object_commands() {
    return object_cc::kCommands;
}

}  // namespace torc
