// Strings as a whole and by ranges. Counters are in counter.cc, bits in bitmap.cc.
#include <algorithm>
#include <cstring>
#include <limits>
#include <string>

#include "commands/effects/key_events.h"
#include "commands/effects/replica_feed.h"
#include "commands/errors.h"
#include "commands/families.h"
#include "commands/keys/expiry_argument.h"
#include "commands/string/string_parts.h"
#include "commands/string/string_value.h"
#include "commands/string/value_condition.h"

namespace torc {
namespace {
namespace string_cc {

/// What may follow `SET key value` and `GETEX key`.
struct SetOptions {
    bool if_absent = false;   // NX
    bool if_present = false;  // XX
    ValueCondition condition;
    bool get = false;
    bool keep_ttl = false;
    bool persist = false;
    ExpiryOption expiry;
};

enum class OptionsOf : uint8_t { set, getex };

// Repeating an option is allowed; contradicting an earlier one isn't. Null, with the error replied.
std::optional<SetOptions> parse_options(Call& call, size_t from, OptionsOf command) {
    SetOptions options;
    const bool set = command == OptionsOf::set;
    for (size_t i = from; i < call.args.size(); ++i) {
        const std::string_view word = call.args[i];
        const bool has_expiry = options.expiry.is_given();
        const bool has_condition = options.condition.is_given();
        const bool has_other_condition = options.if_absent || options.if_present;
        if (set && word_is(word, "nx") && !options.if_present && !has_condition) {
            options.if_absent = true;
        } else if (set && word_is(word, "xx") && !options.if_absent && !has_condition) {
            options.if_present = true;
        } else if (set && !has_other_condition && i + 1 < call.args.size() &&
                   options.condition.take(word, call.args[i + 1])) {
            ++i;
        } else if (set && word_is(word, "get")) {
            options.get = true;
        } else if (set && word_is(word, "keepttl") && !has_expiry) {
            options.keep_ttl = true;
        } else if (!set && word_is(word, "persist") && !has_expiry) {
            options.persist = true;
        } else if (options.keep_ttl || options.persist || !options.expiry.take(call.args, i)) {
            return call.refuse(errors::kSyntax);
        }
    }
    return options;
}

void store(Call& call, std::string_view key, std::string_view bytes, int64_t expire_at_ms = kNoExpiry) {
    call.keys.put(key, ValueType::string, bytes, expire_at_ms);
}

void bulk_or_null(Call& call, const FoundString& value) {
    value.exists ? call.reply.bulk(value.bytes) : call.reply.null();
}

void set(Call& call) {
    const std::string_view key = call.args[1];
    const std::string_view bytes = call.args[2];
    if (call.args.size() == 3) {
        store(call, key, bytes);
        return call.reply.ok();
    }

    const auto options = parse_options(call, 3, OptionsOf::set);
    if (!options) return;
    const auto at_ms = options->expiry.time_ms(call);
    if (!at_ms) return;
    const auto old = options->get ? call.keys.find(key) : look_without_bytes(call.keys, key, Keyspace::kUsed);
    if ((options->get || options->condition.is_given()) && old && old->type != ValueType::string)
        return call.reply.error(errors::kWrongType);
    if (old && !options->condition.is_valid(call)) return;
    const bool holds = options->condition.holds(call, key);
    if (options->get) old ? call.reply.bulk(old->bytes) : call.reply.null();
    if ((options->if_absent && old) || (options->if_present && !old) || !holds) {
        if (!options->get) call.reply.null();
        return;
    }
    // Redis 7.0 stores a value whose time has passed. The conditions come from Redis 8, which deletes the key.
    if (options->condition.is_given() && *at_ms != kNoExpiry && *at_ms <= call.expiry_now_ms)
        call.keys.erase(key);
    else
        store(call, key, bytes, options->keep_ttl && old ? old->expire_at_ms : *at_ms);
    if (!options->get) call.reply.ok();
}

void setnx(Call& call) {
    if (has_key(call.keys, call.args[1], Keyspace::kUsed)) return call.reply.integer(0);
    store(call, call.args[1], call.args[2]);
    call.reply.integer(1);
}

template <ExpiryUnit kUnit>
void set_with_expiry(Call& call) {
    const auto at_ms = expiry_time(call, call.args[2], kUnit);
    if (!at_ms) return;
    store(call, call.args[1], call.args[3], *at_ms);
    call.reply.ok();
}

void get(Call& call) {
    const auto value = find_string(call, call.args[1]);
    if (value) bulk_or_null(call, *value);
}

void getdel(Call& call) {
    const auto value = find_string(call, call.args[1]);
    if (!value) return;
    bulk_or_null(call, *value);
    if (value->exists) call.keys.erase(call.args[1]);
}

void getset(Call& call) {
    const auto value = find_string(call, call.args[1]);
    if (!value) return;
    bulk_or_null(call, *value);
    store(call, call.args[1], call.args[2]);
}

void getex(Call& call) {
    const std::string_view key = call.args[1];
    const auto options = parse_options(call, 2, OptionsOf::getex);
    if (!options) return;
    const auto value = find_string(call, key);
    if (!value) return;
    if (!value->exists) return call.reply.null();
    if (!options->expiry.is_given()) {
        call.reply.bulk(value->bytes);
        if (options->persist && value->expire_at_ms != kNoExpiry) call.keys.set_expiry(key, kNoExpiry);
        return;
    }
    const auto at_ms = options->expiry.time_ms(call);
    if (!at_ms) return;
    call.reply.bulk(value->bytes);
    if (*at_ms <= call.expiry_now_ms)
        call.keys.erase(key);
    else
        call.keys.set_expiry(key, *at_ms);
}

void mget(Call& call) {
    call.reply.array(call.args.size() - 1);
    for (const std::string_view key : call.args.subspan(1)) {
        if (call.reply.overflowed()) return;
        const auto value = call.keys.find(key);
        if (value && value->type == ValueType::string)
            call.reply.bulk(value->bytes);
        else
            call.reply.null();
    }
}

bool pairs_complete(Call& call) {
    if (call.args.size() % 2 == 1) return true;
    return refuse_with(call, errors::wrong_arity(call.spec.name));
}

void store_pairs(Call& call) {
    for (size_t i = 1; i + 1 < call.args.size(); i += 2) store(call, call.args[i], call.args[i + 1]);
}

void mset(Call& call) {
    if (!pairs_complete(call)) return;
    store_pairs(call);
    call.reply.ok();
}

void msetnx(Call& call) {
    if (!pairs_complete(call)) return;
    for (size_t i = 1; i < call.args.size(); i += 2)
        if (has_key(call.keys, call.args[i], Keyspace::kUsed)) return call.reply.integer(0);
    store_pairs(call);
    call.reply.integer(1);
}

void strlen(Call& call) {
    if (const auto large = find_in_parts(call, call.args[1], Keyspace::kCounted | Keyspace::kUsed))
        return call.reply.integer(static_cast<int64_t>(large->text.size()));
    const auto value = find_string(call, call.args[1]);
    if (value) call.reply.integer(static_cast<int64_t>(value->bytes.size()));
}

/// APPEND and SETRANGE: replies the length.
void write_large(Call& call, StringInParts& large, uint64_t at, std::string_view bytes) {
    if (!bytes.empty()) {
        if (!may_grow(call, large.text.size(), at, bytes.size())) return;
        large.text.reserve(call.args[1], at);
        large.text.write(at, bytes);
        store_in_parts(call, call.args[1], large);
    }
    call.reply.integer(static_cast<int64_t>(large.text.size()));
}

void append(Call& call) {
    const std::string_view key = call.args[1];
    const std::string_view tail = call.args[2];
    if (auto large = find_in_parts(call, key, Keyspace::kUsed))
        return write_large(call, *large, large->text.size(), tail);
    const auto value = find_string_to_change(call, key);
    if (!value) return;
    const size_t old_size = value->bytes.size();
    if (value->exists && !may_grow(call, old_size, old_size, tail.size())) return;
    if (write_in_parts(call, key, value->bytes, value->expire_at_ms, old_size, tail))
        return call.reply.integer(static_cast<int64_t>(old_size + tail.size()));
    std::string grown;
    grown.reserve(value->bytes.size() + tail.size());
    grown.append(value->bytes).append(tail);
    value->exists ? store_edited(call, key, grown, value->expire_at_ms) : store(call, key, grown);
    call.reply.integer(static_cast<int64_t>(grown.size()));
}

void getrange(Call& call) {
    const auto first = integer_argument(call, call.args[2]);
    if (!first) return;
    const auto last = integer_argument(call, call.args[3]);
    if (!last) return;
    const auto large = find_in_parts(call, call.args[1], Keyspace::kCounted | Keyspace::kUsed);
    const auto value = large ? FoundString{} : find_string(call, call.args[1]);
    if (!value) return;

    const auto size = static_cast<int64_t>(large ? large->text.size() : value->bytes.size());
    const auto from_start = [size](int64_t index) {
        return std::max<int64_t>(index < 0 ? index + size : index, 0);
    };
    const bool backwards = *first < 0 && *last < 0 && *first > *last;
    const int64_t begin = from_start(*first);
    const int64_t end = std::min(from_start(*last), size - 1);
    if (backwards || begin > end) return call.reply.bulk("");
    if (large) return call.reply.bulk(large->text.copy(static_cast<uint64_t>(begin), static_cast<uint64_t>(end) + 1));
    call.reply.bulk(value->bytes.substr(static_cast<size_t>(begin), static_cast<size_t>(end - begin + 1)));
}

void setrange(Call& call) {
    const std::string_view key = call.args[1];
    const std::string_view bytes = call.args[3];
    const auto offset = integer_argument(call, call.args[2]);
    if (!offset) return;
    if (*offset < 0) return call.reply.error("ERR offset is out of range");
    if (auto large = find_in_parts(call, key, Keyspace::kUsed))
        return write_large(call, *large, static_cast<uint64_t>(*offset), bytes);
    const auto value = find_string_to_change(call, key);
    if (!value) return;
    const size_t old_size = value->bytes.size();
    if (bytes.empty()) return call.reply.integer(static_cast<int64_t>(old_size));
    const auto at = static_cast<uint64_t>(*offset);
    if (!may_grow(call, old_size, at, bytes.size())) return;
    if (write_in_parts(call, key, value->bytes, value->expire_at_ms, at, bytes))
        return call.reply.integer(static_cast<int64_t>(std::max(old_size, at + bytes.size())));

    if (at + bytes.size() <= old_size) {
        std::memcpy(edit_string(call, key, *value).data() + at, bytes.data(), bytes.size());
        return call.reply.integer(static_cast<int64_t>(old_size));
    }
    std::string grown;
    grown.reserve(at + bytes.size());
    grown.append(value->bytes.substr(0, at));
    grown.resize(at, '\0');
    grown.append(bytes);
    store_edited(call, key, grown, value->expire_at_ms);
    call.reply.integer(static_cast<int64_t>(grown.size()));
}

// GET makes SET a reader too, which the key spec alone can't say.
int set_keys(Args args, KeyPosition* out, int room) {
    if (args.size() < 2 || room < 1) return -1;
    uint32_t flags = kKeyOW | kKeyUpdate;
    for (size_t i = 3; i < args.size(); ++i)
        if (word_is(args[i], "get")) flags = kKeyRW | kKeyAccess | kKeyUpdate;
    out[0] = {1, flags};
    return 1;
}

void set_events(const KeyEvents& events) {
    emit_set(events, events.args().subspan(3));
}

void setex_events(const KeyEvents& events) {
    events.emit_each("set");
    events.emit_for_last('g', "expire");
}

void getex_events(const KeyEvents& events) {
    const Args args = events.args();
    events.emit_each(args.size() > 2 && word_is(args[2], "persist") ? "persist" : "expire");
}

/// A SET is blind if its only option is an expiry.
Blindness set_blindness(Args args) {
    const auto is_option = [args](std::string_view name) { return word_is(args[3], name); };
    constexpr std::string_view kExpiries[] = {"ex", "px", "exat", "pxat"};
    const bool is_plain = args.size() == 3 || (args.size() == 5 && std::ranges::any_of(kExpiries, is_option));
    return is_plain ? Blindness::overwrites : Blindness::none;
}

constexpr KeySpec kReadsMany[] = {{.flags = kKeyRO | kKeyAccess, .last_key = -1}};
constexpr KeySpec kCreates[] = {{.flags = kKeyOW | kKeyInsert}};
constexpr KeySpec kOverwritesMany[] = {{.flags = kKeyOW | kKeyUpdate, .last_key = -1, .step = 2}};
constexpr KeySpec kInsertsMany[] = {{.flags = kKeyOW | kKeyInsert, .last_key = -1, .step = 2}};
constexpr KeySpec kSets[] = {{.flags = kKeyRW | kKeyAccess | kKeyUpdate | kKeyVariableFlags,
                              .notes = "Reads the old value only if GET is given"}};
constexpr KeySpec kExpires[] = {
    {.flags = kKeyRW | kKeyAccess | kKeyUpdate, .notes = "Counts as a write, since an option may change the expiry"}};

constexpr uint64_t kReadFast = kCatRead | kCatString | kCatFast;
constexpr uint64_t kReadSlow = kCatRead | kCatString | kCatSlow;
constexpr uint64_t kWriteFast = kCatWrite | kCatString | kCatFast;
constexpr uint64_t kWriteSlow = kCatWrite | kCatString | kCatSlow;

constexpr CommandSpec kCommands[] = {
    on_write({"append", 3, kWrite | kDenyOom | kFast, kWriteFast, kInserts, append}, {'$', "append"},
             replicate_verbatim),
    {"get", 2, kReadonly | kFast, kReadFast, kReads, get},
    on_write({"getdel", 2, kWrite | kFast, kWriteFast, kReadsAndDeletes, getdel}, {'$', kNoEvent},
             replicate_values),
    on_write({"getex", -2, kWrite | kFast, kWriteFast, kExpires, getex}, {'g', getex_events},
             replicate_expiry),
    {"getrange", 4, kReadonly, kReadSlow, kReads, getrange},
    on_write({"getset", 3, kWrite | kDenyOom | kFast, kWriteFast, kReadsAndUpdates, getset},
             overwriting({'$', "set"}), replicate_values),
    on_cluster({"mget", -2, kReadonly | kFast, kReadFast, kReadsMany, mget}, Spread::by_keys,
               GatherKind::elements),
    blind<Blindness::overwrites>(
        on_cluster(on_write({"mset", -3, kWrite | kDenyOom, kWriteSlow, kOverwritesMany, mset},
                            overwriting({'$', "set"}), replicate_values),
                   Spread::by_keys, GatherKind::ok)),
    on_write({"msetnx", -3, kWrite | kDenyOom, kWriteSlow, kInsertsMany, msetnx}, overwriting({'$', "set"}),
             replicate_values),
    blind<Blindness::overwrites>(on_write(
        {"psetex", 4, kWrite | kDenyOom, kWriteSlow, kOverwrites, set_with_expiry<ExpiryUnit::milliseconds>},
        overwriting({'$', setex_events}), replicate_values)),
    blind_if(set_blindness, on_write({"set", -3, kWrite | kDenyOom, kWriteSlow, kSets, set, {}, set_keys},
                                     overwriting({'$', set_events}), replicate_values)),
    blind<Blindness::overwrites>(on_write(
        {"setex", 4, kWrite | kDenyOom, kWriteSlow, kOverwrites, set_with_expiry<ExpiryUnit::seconds>},
        overwriting({'$', setex_events}), replicate_values)),
    on_write({"setnx", 3, kWrite | kDenyOom | kFast, kWriteFast, kCreates, setnx}, {'$', "set"},
             replicate_values),
    on_write({"setrange", 4, kWrite | kDenyOom, kWriteSlow, kUpdates, setrange}, {'$', "setrange"},
             replicate_verbatim),
    {"strlen", 2, kReadonly | kFast, kReadFast, kMeasures, strlen},
    {"substr", 4, kReadonly, kReadSlow, kReads, getrange},
};

}  // namespace string_cc
}  // namespace

std::span<const CommandSpec> string_commands() {
    return string_cc::kCommands;
}

}  // namespace torc
