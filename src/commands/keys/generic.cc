// Commands on keys whatever they hold: removing, counting, renaming, asking for the type.
#include "commands/effects/key_events.h"
#include "commands/effects/replica_feed.h"
#include "commands/families.h"
#include "commands/large_values.h"

#include "commands/call.h"
#include "commands/errors.h"
#include "types/table/type_table.h"

namespace torc {
namespace {
namespace generic_cc {

void del(Call& call) {
    int64_t removed = 0;
    for (const std::string_view key : call.args.subspan(1)) removed += call.keys.erase(key);
    call.reply.integer(removed);
}

void exists(Call& call) {
    int64_t found = 0;
    for (const std::string_view key : call.args.subspan(1)) found += call.keys.ask(key).has_value();
    call.reply.integer(found);
}

void touch(Call& call) {
    int64_t found = 0;
    for (const std::string_view key : call.args.subspan(1)) found += has_key(call.keys, key, Keyspace::kCounted | Keyspace::kUsed);
    call.reply.integer(found);
}

void type(Call& call) {
    const auto value = call.keys.ask(call.args[1]);
    call.reply.simple(value ? type_row(value->type).name : "none");
}

/// Moves the value with its expiry; false when there's nothing to move (replied) or, with `only_new`, when
/// the target exists.
bool rename_key(Call& call, bool only_new) {
    const std::string_view from = call.args[1];
    const std::string_view to = call.args[2];
    if (!has_key(call.keys, from, Keyspace::kUsed)) return refuse_with(call, errors::kNoSuchKey);
    const bool same = from == to;
    if (only_new && (same || has_key(call.keys, to))) {
        call.reply.integer(0);
        return false;
    }
    if (!same) rename_value(call.keys, from, to);
    return true;
}

void rename(Call& call) {
    if (rename_key(call, false)) call.reply.ok();
}

void renamenx(Call& call) {
    if (rename_key(call, true)) call.reply.integer(1);
}

void rename_events(const KeyEvents& events) {
    events.emit_move("rename_from", "rename_to");
}

constexpr KeySpec kRemoves[] = {{.flags = kKeyRM | kKeyDelete, .last_key = -1}};
constexpr KeySpec kAsksMany[] = {{.flags = kKeyRO, .last_key = -1}};
constexpr KeySpec kAsks[] = {{.flags = kKeyRO}};
constexpr KeySpec kRenames[] = {{.flags = kKeyRW | kKeyAccess | kKeyDelete},
                                {.flags = kKeyOW | kKeyUpdate, .begin_index = 2}};
constexpr KeySpec kRenamesNew[] = {{.flags = kKeyRW | kKeyAccess | kKeyDelete},
                                   {.flags = kKeyOW | kKeyInsert, .begin_index = 2}};

constexpr uint64_t kReadFast = kCatKeyspace | kCatRead | kCatFast;
constexpr uint64_t kWriteFast = kCatKeyspace | kCatWrite | kCatFast;
constexpr uint64_t kWriteSlow = kCatKeyspace | kCatWrite | kCatSlow;

constexpr CommandSpec kCommands[] = {
    on_cluster(on_write({"del", -2, kWrite, kWriteSlow, kRemoves, del}, {'g', kNoEvent}, replicate_values),
               Spread::by_keys, GatherKind::sum),
    on_cluster({"exists", -2, kReadonly | kFast, kReadFast, kAsksMany, exists}, Spread::by_keys,
               GatherKind::sum),
    on_write({"rename", 3, kWrite, kWriteSlow, kRenames, rename}, {'g', rename_events}, replicate_verbatim),
    on_write({"renamenx", 3, kWrite | kFast, kWriteFast, kRenamesNew, renamenx}, {'g', rename_events},
             replicate_verbatim),
    on_cluster({"touch", -2, kReadonly | kFast | kAlwaysTouches, kReadFast, kAsksMany, touch},
               Spread::by_keys, GatherKind::sum),
    {"type", 2, kReadonly | kFast, kReadFast, kAsks, type},
    on_cluster(on_write({"unlink", -2, kWrite | kFast, kWriteFast, kRemoves, del}, {'g', kNoEvent},
                        replicate_values),
               Spread::by_keys, GatherKind::sum),
};

}  // namespace generic_cc
}  // namespace

std::span<const CommandSpec> generic_commands() {
    return generic_cc::kCommands;
}

}  // namespace torc
