// DELEX, DIGEST and MSETEX, of Redis 8.4, and DELIFEQ of Valkey 9.

#include "commands/effects/key_events.h"
#include "commands/effects/replica_feed.h"
#include "commands/errors.h"
#include "commands/families.h"
#include "commands/keys/expiry_argument.h"
#include "commands/large_values.h"
#include "commands/string/string_parts.h"
#include "commands/string/value_condition.h"
#include "resp/number.h"

namespace torc {
namespace {
namespace compare_and_change_cc {

void digest(Call& call) {
    const auto value = find_string(call, call.args[1]);
    if (!value) return;
    value->exists ? call.reply.bulk(value_digest(value->bytes)) : call.reply.null();
}

/// DELEX key [IFEQ value | IFNE value | IFDEQ digest | IFDNE digest]
void delex(Call& call) {
    const std::string_view key = call.args[1];
    if (call.args.size() != 2 && call.args.size() != 4)
        return call.reply.error("ERR wrong number of arguments for 'delex' command");
    unsigned traces = Keyspace::kUsed;
    if (call.args.size() == 4) traces |= Keyspace::kCounted;
    const auto value = look_without_bytes(call.keys, key, traces);
    if (!value) return call.reply.integer(0);
    if (call.args.size() == 4) {
        if (value->type != ValueType::string)
            return call.reply.error("ERR Key should be of string type if conditions are specified");
        ValueCondition condition;
        if (!condition.take(call.args[2], call.args[3]))
            return call.reply.error("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE");
        if (!condition.is_valid(call)) return;
        if (!condition.holds(call, key)) return call.reply.integer(0);
    }
    call.reply.integer(call.keys.erase(key) ? 1 : 0);
}

/// DELIFEQ key value
void delifeq(Call& call) {
    const std::string_view key = call.args[1];
    const auto value = look_without_bytes(call.keys, key, Keyspace::kUsed);
    if (value && value->type != ValueType::string) return call.reply.error(errors::kWrongType);
    call.reply.integer(has_string(call, key, call.args[2]) && call.keys.erase(key) ? 1 : 0);
}

struct ManyOptions {
    bool if_absent = false, if_present = false, keep_ttl = false;
    ExpiryOption expiry;
};

/// Returns nothing after replying with an error.
std::optional<ManyOptions> many_options(Call& call, size_t from) {
    ManyOptions options;
    for (size_t i = from; i < call.args.size(); ++i) {
        const std::string_view word = call.args[i];
        if (word_is(word, "nx") && !options.if_present) {
            options.if_absent = true;
        } else if (word_is(word, "xx") && !options.if_absent) {
            options.if_present = true;
        } else if (word_is(word, "keepttl") && !options.expiry.is_given()) {
            options.keep_ttl = true;
        } else if (options.keep_ttl || !options.expiry.take(call.args, i)) {
            return call.refuse(errors::kSyntax);
        }
    }
    return options;
}

/// MSETEX numkeys key value [key value ...] [NX | XX] [EX seconds | ... | KEEPTTL]
void msetex(Call& call) {
    const auto count = parse_integer(call.args[1]);
    if (!count || *count <= 0) return call.reply.error("ERR invalid numkeys value");
    if (static_cast<uint64_t>(*count) > (call.args.size() - 2) / 2)
        return call.reply.error("ERR wrong number of key-value pairs");
    const size_t end = 2 + 2 * static_cast<size_t>(*count);
    const auto options = many_options(call, end);
    if (!options) return;
    const auto at_ms = options->expiry.time_ms(call);
    if (!at_ms) return;
    for (size_t i = 2; (options->if_absent || options->if_present) && i < end; i += 2)
        if (has_key(call.keys, call.args[i], Keyspace::kUsed) != options->if_present)
            return call.reply.integer(0);
    for (size_t i = 2; i < end; i += 2) {
        const auto old =
            options->keep_ttl ? look_without_bytes(call.keys, call.args[i], Keyspace::kUsed) : std::nullopt;
        call.keys.put(call.args[i], ValueType::string, call.args[i + 1], old ? old->expire_at_ms : *at_ms);
    }
    call.reply.integer(1);
}

void msetex_events(const KeyEvents& events) {
    const Args args = events.args();
    const size_t options = 2 + 2 * static_cast<size_t>(parse_integer(args[1]).value_or(0));
    const bool expires = std::ranges::any_of(args.subspan(std::min(options, args.size())), is_expiry_option);
    for (const KeyChange& change : events.changes()) {
        if (events.emit_common(change)) continue;
        if (change.what == KeyChange::What::added) events.add('n', change, "new");
        events.emit_overwrite(change);
        if (expires) events.add('g', change, "expire");
        events.add('$', change, "set");
    }
}

constexpr KeySpec kMayDelete[] = {{.flags = kKeyRW | kKeyDelete | kKeyVariableFlags}};
constexpr KeySpec kRemoves[] = {{.flags = kKeyRM | kKeyDelete}};
constexpr KeySpec kOverwritesMany[] = {{.flags = kKeyOW | kKeyUpdate,
                                        .find = KeySpec::Find::keynum,
                                        .step = 2,
                                        .keynum_index = 0,
                                        .keynum_first = 1}};

constexpr CommandSpec kCommands[] = {
    on_write({"delex", -2, kWrite | kFast, kCatWrite | kCatString | kCatFast, kMayDelete, delex},
             {'g', kNoEvent}, replicate_values),
    on_write({"delifeq", 3, kWrite | kFast, kCatWrite | kCatString | kCatFast, kRemoves, delifeq},
             {'g', kNoEvent}, replicate_values),
    {"digest", 2, kReadonly | kFast, kCatRead | kCatString | kCatFast, kReads, digest},
    on_write({"msetex", -4, kWrite | kDenyOom | kMovableKeys, kCatWrite | kCatString | kCatSlow,
              kOverwritesMany, msetex},
             {'$', msetex_events}, replicate_values),
};

}  // namespace compare_and_change_cc
}  // namespace

std::span<const CommandSpec> compare_and_change_commands() {
    return compare_and_change_cc::kCommands;
}

}  // namespace torc
