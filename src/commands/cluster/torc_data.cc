// TORC.GET, TORC.SET, TORC.SIBLINGS: the values that raced writes leave beside each other, for clients that
// resolve them by themselves. TORC.WITH: one command at other consistency levels. On a node without a cluster
// a key has one value and an empty context. A value of a module type is shown as its text.
#include "commands/call.h"
#include "commands/cluster/torc_with.h"
#include "commands/command_table.h"
#include "commands/effects/replica_feed.h"
#include "commands/errors.h"
#include "commands/families.h"
#include "commands/keys/expiry_argument.h"
#include "commands/large_values.h"
#include "types/table/type_table.h"

namespace torc {
namespace {
namespace torc_data_cc {

/// A missing key counts as a string. Nothing for a type without siblings: the error has been replied.
std::optional<ValueType> type_with_siblings(Call& call, std::string_view key) {
    const auto value = look_without_bytes(call.keys, key, Keyspace::kNoTrace);
    const ValueType type = value ? value->type : ValueType::string;
    if (type_row(type).shows_siblings()) return type;
    return call.refuse(errors::kWrongType);
}

void get(Call& call) {
    if (!type_with_siblings(call, call.args[1])) return;
    Siblings found = call.keys.siblings(call.args[1]);
    for (size_t i = 0; i < found.types.size(); ++i) {
        const TextForm* const form = type_row(found.types[i]).text;
        if (form == nullptr) continue;
        auto text = form->to_text(found.values[i]);
        if (!text) return call.reply.error(text.error().message);
        found.values[i] = *std::move(text);
    }
    call.reply.array(1 + found.values.size());
    call.reply.bulk(found.token);
    for (const std::string& value : found.values) call.reply.bulk(value);
}

void siblings(Call& call) {
    if (!type_with_siblings(call, call.args[1])) return;
    call.reply.integer(static_cast<int64_t>(call.keys.siblings(call.args[1]).values.size()));
}

// TORC.SET key value CONTEXT token [EX s | PX ms | EXAT s | PXAT ms]
void set(Call& call) {
    if (!word_is(call.args[3], "context")) return call.reply.error(errors::kSyntax);
    int64_t expire_at_ms = kNoExpiry;
    if (call.args.size() > 5) {
        const ExpiryUnit unit = expiry_unit(call.args[5]);
        if (unit == ExpiryUnit::none || call.args.size() != 7) return call.reply.error(errors::kSyntax);
        const auto at_ms = expiry_time(call, call.args[6], unit);
        if (!at_ms) return;
        expire_at_ms = *at_ms;
    }
    const std::string_view key = call.args[1], token = call.args[4];
    const auto type = type_with_siblings(call, key);
    if (!type) return;
    const TextForm* const form = type_row(*type).text;
    const auto stored = form != nullptr ? form->from_text(call.args[2]) : Result<std::string>();
    if (!stored) return call.reply.error(stored.error().message);
    const std::string_view bytes = form != nullptr ? std::string_view(*stored) : call.args[2];
    if (!call.keys.put_resolved(key, token, *type, bytes, expire_at_ms))
        return call.reply.error("ERR invalid context token: it must be one that TORC.GET gave for this key");
    call.reply.ok();
}

void with(Call& call) {
    const auto prefix = parse_with(call.args);
    if (!prefix) return call.reply.error(prefix.error());
    call.reply.error("ERR TORC.WITH can't be used here");
}

/// Those of the inner command.
int with_keys(Args args, KeyPosition* out, int room) {
    const auto prefix = parse_with(args);
    if (!prefix) return -1;
    const Args inner = args.subspan(prefix->words);
    const CommandSpec* spec = CommandTable::instance().find(inner[0]);
    if (spec != nullptr && !spec->subcommands.empty() && inner.size() > 1)
        if (const CommandSpec* sub = CommandTable::find_subcommand(*spec, inner[1])) spec = sub;
    std::vector<KeyPosition> keys;
    if (spec == nullptr || !arity_fits(*spec, inner.size()) || !find_keys(*spec, inner, keys)) return -1;
    if (keys.size() > static_cast<size_t>(room)) return -1;
    for (const KeyPosition& key : keys) *out++ = {key.index + static_cast<int>(prefix->words), key.flags};
    return static_cast<int>(keys.size());
}

constexpr KeySpec kCounts[] = {{.flags = kKeyRO}};
constexpr KeySpec kUnknowable[] = {{.flags = kKeyRW | kKeyAccess | kKeyUpdate | kKeyIncomplete,
                                    .begin = KeySpec::Begin::unknown,
                                    .find = KeySpec::Find::unknown}};

constexpr uint64_t kReadFast = kCatRead | kCatString | kCatFast;

constexpr CommandSpec kCommands[] = {
    {"torc.get", 2, kReadonly | kFast | kShowsSiblings, kReadFast, kReads, get},
    blind<Blindness::overwrites>(
        on_write({"torc.set", -5, kWrite | kDenyOom, kCatWrite | kCatString | kCatSlow, kUpdates, set},
                 overwriting({'$', "set"}), replicate_values)),
    {"torc.siblings", 2, kReadonly | kFast | kShowsSiblings, kReadFast, kCounts, siblings},
    with_secrets({"torc.with",
                  -2,
                  kNoScript | kLoading | kStale | kMovableKeys | kNoMandatoryKeys | kSetsLevels,
                  kCatSlow,
                  kUnknowable,
                  with,
                  {},
                  with_keys},
                 Secrets::inner_command),
};

}  // namespace torc_data_cc
}  // namespace

std::span<const CommandSpec> torc_data_commands() {
    return torc_data_cc::kCommands;
}

}  // namespace torc
