// The commands for the expiry of hash fields. HGETDEL is here because it has the same FIELDS clause.
#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <string_view>

#include "commands/call.h"
#include "commands/effects/key_events.h"
#include "commands/effects/replica_feed.h"
#include "commands/errors.h"
#include "commands/families.h"
#include "commands/hash/hash_access.h"
#include "commands/hash/hash_replication.h"
#include "commands/keys/expiry_argument.h"
#include "resp/number.h"

namespace torc {
namespace {
namespace hash_expiry_cc {

/// Finds `FIELDS count field [field ...]` among the options. `step` is 2 where each field has a value,
/// else 1. A clause whose count is missing or too high reaches to the end of the arguments.
FieldPlaces find_fields(Args args, size_t step) {
    size_t keyword = 2;
    while (keyword < args.size() && !word_is(args[keyword], "fields")) ++keyword;
    const size_t first = std::min(keyword + 2, args.size());
    const auto count = first < args.size() ? parse_integer(args[first - 1]) : std::nullopt;
    const bool fits = count && *count > 0 && static_cast<uint64_t>(*count) <= (args.size() - first) / step;
    return {
        .first = first, .step = step, .end = fits ? first + static_cast<size_t>(*count) * step : args.size()};
}

/// True if a word behind the key and outside the fields passes the test.
bool has_option(Args args, size_t step, const auto& test) {
    const FieldPlaces fields = find_fields(args, step);
    return std::ranges::any_of(args.first(fields.first).subspan(2), test) ||
           std::ranges::any_of(args.subspan(fields.end), test);
}

constexpr int64_t kLatestExpiryMs = (1LL << 46) - 1;  // as in Redis: some 2,200 years after 1970

constexpr int64_t kNoField = -2, kNoTtl = -1, kConditionNotMet = 0, kDone = 1, kDeleted = 2;

/// Converts an argument to an absolute time. Returns nothing after replying with an error.
std::optional<int64_t> field_expiry_time(Call& call, std::string_view word, ExpiryUnit unit) {
    const auto number = integer_argument(call, word);
    if (!number) return std::nullopt;
    if (*number < 0) return call.refuse("ERR invalid expire time, must be >= 0");
    const bool in_seconds = unit == ExpiryUnit::seconds || unit == ExpiryUnit::at_seconds;
    const int64_t base_ms = is_absolute(unit) ? 0 : call.now_ms;
    const int64_t unit_ms = in_seconds ? 1000 : 1;
    if (*number <= (kLatestExpiryMs - base_ms) / unit_ms) return *number * unit_ms + base_ms;
    return call.refuse(fmt::format("ERR invalid expire time in '{}' command", call.spec.name));
}

/// Parses `FIELDS count field...` at args[at]. Returns nothing after replying with an error.
std::optional<Args> field_names(Call& call, size_t at) {
    if (at >= call.args.size() || !word_is(call.args[at], "fields"))
        return call.refuse("ERR Mandatory argument FIELDS is missing or not at the right position");
    const auto count = at + 1 < call.args.size() ? parse_integer(call.args[at + 1]) : std::nullopt;
    if (!count || *count < 1) return call.refuse("ERR Number of fields must be a positive integer");
    const Args names = call.args.subspan(at + 2);
    if (static_cast<uint64_t>(*count) != names.size())
        return call.refuse("ERR The `numfields` parameter must match the number of arguments");
    return names;
}

/// Takes `FIELDS count ...` at args[at], where options may follow, and moves `at` to its last word. Each
/// field has `step` words. Returns false if it has replied with an error.
bool take_fields(Call& call, size_t& at, size_t step, std::string_view bad_count, Args& fields) {
    if (!fields.empty()) return refuse_with(call, "ERR FIELDS keyword specified multiple times");
    if (++at == call.args.size()) return refuse_with(call, errors::wrong_arity(call.spec.name));
    const int64_t count = parse_integer(call.args[at]).value_or(0);
    if (count < 1 || count > std::numeric_limits<int>::max()) return refuse_with(call, bad_count);
    const size_t words = static_cast<size_t>(count) * step;
    if (words >= call.args.size() - at) return refuse_with(call, "ERR wrong number of arguments");
    fields = call.args.subspan(at + 1, words);
    at += words;
    return true;
}

enum class Condition : uint8_t { none, only_without, only_with, only_later, only_earlier };

Condition condition_of(std::string_view word) {
    if (word_is(word, "nx")) return Condition::only_without;
    if (word_is(word, "xx")) return Condition::only_with;
    if (word_is(word, "gt")) return Condition::only_later;
    if (word_is(word, "lt")) return Condition::only_earlier;
    return Condition::none;
}

/// A field without expiry counts as one that never ends.
bool allowed(Condition condition, int64_t present, int64_t wanted) {
    const bool has = present != kNoExpiry;
    switch (condition) {
        case Condition::none:
            return true;
        case Condition::only_without:
            return !has;
        case Condition::only_with:
            return has;
        case Condition::only_later:
            return has && wanted > present;
        case Condition::only_earlier:
            return !has || wanted < present;
    }
    return false;
}

/// A past time deletes the field.
int64_t expire_field(Call& call, HashValue& hash, std::string_view name, int64_t at_ms) {
    if (at_ms > call.expiry_now_ms) {
        hash.set_expiry(name, at_ms);
        return kDone;
    }
    hash.erase(name);
    return kDeleted;
}

/// Replies an array with an element for each name, and stores the hash if a field has changed.
/// `change(name, field)` replies the element and returns whether it changed the field, which may be missing.
template <class Change>
void change_fields(Call& call, FoundHash& found, Args names, FieldChange kind, const Change& change) {
    const size_t mark = call.reply.position();
    bool changed = false;
    call.reply.array(names.size());
    for (const std::string_view name : names) {
        if (!change(name, found.fields.find(name))) continue;
        call.keys.note_changed_field(name);
        changed = true;
    }
    if (changed) store_hash_after_reply(call, call.args[1], found, kind, mark);
}

/// Reads the arguments after the time of HEXPIRE. Returns false if it has replied with an error.
bool read_expire_options(Call& call, Condition& condition, Args& names) {
    bool conflicts = false;
    for (size_t at = 3; at < call.args.size(); ++at) {
        if (const Condition named = condition_of(call.args[at]); named != Condition::none) {
            conflicts |= condition != Condition::none && condition != named;
            condition = named;
            continue;
        }
        if (!word_is(call.args[at], "fields"))
            return refuse_with(call, fmt::format("ERR unknown argument: {}", call.args[at]));
        if (names.empty() && at + 2 >= call.args.size())
            return refuse_with(call, "ERR FIELDS requires at least numfields and one field argument");
        if (!take_fields(call, at, 1, "ERR Parameter `numFields` should be greater than 0", names))
            return false;
    }
    if (names.empty()) return refuse_with(call, "ERR missing FIELDS argument");
    return !conflicts || refuse_with(call, "ERR Multiple condition flags specified");
}

template <ExpiryUnit kUnit>
void expire_fields(Call& call) {
    auto found = find_hash_to_change(call, call.args[1]);
    if (!found) return;
    const auto at_ms = field_expiry_time(call, call.args[2], kUnit);
    if (!at_ms) return;
    Condition condition = Condition::none;
    Args names;
    if (!read_expire_options(call, condition, names)) return;
    change_fields(
        call, *found, names, FieldChange::expiry,
        [&](std::string_view name, const std::optional<HashField>& field) {
            if (!field) {
                call.reply.integer(kNoField);
                return false;
            }
            const bool goes = allowed(condition, field->expire_at_ms, *at_ms);
            call.reply.integer(goes ? expire_field(call, found->fields, name, *at_ms) : kConditionNotMet);
            return goes;
        });
}

/// Replies with tell(expiry time) for each field.
template <class Tell>
void reply_expiries(Call& call, const Tell& tell) {
    auto found = find_hash(call, call.args[1]);
    if (!found) return;
    const auto names = field_names(call, 2);
    if (!names) return;
    call.reply.array(names->size());
    for (const std::string_view name : *names) {
        const auto field = found->fields.find(name);
        if (!field)
            call.reply.integer(kNoField);
        else
            call.reply.integer(field->expire_at_ms == kNoExpiry ? kNoTtl : tell(field->expire_at_ms));
    }
}

int64_t seconds_up(int64_t ms) {
    return (ms + 999) / 1000;
}

void httl(Call& call) {
    reply_expiries(call, [&](int64_t at_ms) { return seconds_up(at_ms - call.now_ms); });
}
void hpttl(Call& call) {
    reply_expiries(call, [&](int64_t at_ms) { return at_ms - call.now_ms; });
}
void hexpiretime(Call& call) {
    reply_expiries(call, seconds_up);
}
void hpexpiretime(Call& call) {
    reply_expiries(call, [](int64_t at_ms) { return at_ms; });
}

void hpersist(Call& call) {
    auto found = find_hash_to_change(call, call.args[1]);
    if (!found) return;
    const auto names = field_names(call, 2);
    if (!names) return;
    change_fields(call, *found, *names, FieldChange::expiry,
                  [&](std::string_view name, const std::optional<HashField>& field) {
                      const bool has_expiry = field && field->expire_at_ms != kNoExpiry;
                      if (has_expiry) found->fields.set_expiry(name, kNoExpiry);
                      call.reply.integer(has_expiry ? kDone : field ? kNoTtl : kNoField);
                      return has_expiry;
                  });
}

/// The arguments of HGETEX or HSETEX after the key, which may come in any order. The methods return false if
/// they have replied with an error.
struct FieldOptions {
    bool sets = false;          // the command is HSETEX
    bool only_new = false;      // FNX: none of the fields may be there
    bool only_present = false;  // FXX: all of them must be
    bool keep_ttl = false, persist = false;
    std::optional<bool> key_exists = {};  // NX or XX, of Valkey: whether it must
    std::optional<int64_t> at_ms = {};
    Args fields = {};  // each with its value for HSETEX

    bool read(Call& call) {
        for (size_t at = 2; at < call.args.size(); ++at)
            if (!take(call, at)) return false;
        return !fields.empty() || refuse_with(call, "ERR missing FIELDS argument");
    }

    bool take(Call& call, size_t& at) {
        const std::string_view word = call.args[at];
        if (word_is(word, "fields"))
            return take_fields(call, at, sets ? 2 : 1, "ERR invalid number of fields", fields);
        if (is_expiry_option(word) || word_is(word, sets ? "keepttl" : "persist"))
            return take_expiry(call, at);
        if (sets && (word_is(word, "fnx") || word_is(word, "fxx"))) {
            if (only_new || only_present)
                return refuse_with(call, "ERR Only one of FXX or FNX arguments can be specified");
            (word_is(word, "fnx") ? only_new : only_present) = true;
            return true;
        }
        const bool must_exist = word_is(word, "xx");
        if (!sets || !(must_exist || word_is(word, "nx")))
            return refuse_with(call, fmt::format("ERR unknown argument: {}", word));
        if (key_exists == !must_exist) return refuse_with(call, errors::kSyntax);
        key_exists = must_exist;
        return true;
    }

    bool take_expiry(Call& call, size_t& at) {
        if (at_ms || keep_ttl || persist)
            return refuse_with(
                call, fmt::format("ERR Only one of EX, PX, EXAT, PXAT or {} arguments can be specified",
                                  sets ? "KEEPTTL" : "PERSIST"));
        const ExpiryUnit unit = expiry_unit(call.args[at]);
        if (unit == ExpiryUnit::none) {
            (sets ? keep_ttl : persist) = true;
            return true;
        }
        if (++at == call.args.size()) return refuse_with(call, "ERR missing expire time");
        at_ms = field_expiry_time(call, call.args[at], unit);
        return at_ms.has_value();
    }
};

void hgetex(Call& call) {
    auto found = find_hash_to_change(call, call.args[1]);
    FieldOptions options;
    if (!found || !options.read(call)) return;
    change_fields(call, *found, options.fields, FieldChange::expiry,
                  [&](std::string_view name, const std::optional<HashField>& field) {
                      field ? call.reply.bulk(field->value) : call.reply.null();
                      if (field && options.persist && field->expire_at_ms != kNoExpiry)
                          found->fields.set_expiry(name, kNoExpiry);
                      else if (field && options.at_ms)
                          expire_field(call, found->fields, name, *options.at_ms);
                      else
                          return false;
                      return true;
                  });
}

void hgetdel(Call& call) {
    auto found = find_hash_to_change(call, call.args[1]);
    if (!found) return;
    const auto names = field_names(call, 2);
    if (!names) return;
    change_fields(call, *found, *names, FieldChange::value,
                  [&](std::string_view name, const std::optional<HashField>& field) {
                      field ? call.reply.bulk(field->value) : call.reply.null();
                      return field && found->fields.erase(name);
                  });
}

void hsetex(Call& call) {
    FieldOptions options{.sets = true};
    if (!options.read(call)) return;
    auto found = find_hash_to_change(call, call.args[1]);
    if (!found) return;
    HashValue& hash = found->fields;
    const Args pairs = options.fields;
    const bool is_new = hash.empty();
    if (options.key_exists == is_new) return call.reply.integer(0);
    if (options.only_new || options.only_present)
        for (size_t i = 0; i < pairs.size(); i += 2)
            if (hash.find(pairs[i]).has_value() == options.only_new) return call.reply.integer(0);
    for (size_t i = 0; i < pairs.size(); i += 2) {
        int64_t at_ms = options.at_ms.value_or(kNoExpiry);
        if (options.keep_ttl)
            if (const auto field = hash.find(pairs[i])) at_ms = field->expire_at_ms;
        set_field(call, hash, pairs[i], pairs[i + 1], at_ms);
        // A past time deletes the field.
        if (at_ms != kNoExpiry && at_ms <= call.expiry_now_ms) hash.erase(pairs[i]);
    }
    // A hash that is created and emptied at once leaves no change to name events after.
    if (is_new && hash.empty()) call.keys.add_event(call.args[1], "hset");
    if (store_hash(call, call.args[1], *found)) call.reply.integer(1);
}

/// A time that has already come deletes the fields.
void hexpire_events(const KeyEvents& events) {
    events.emit_each(parse_integer(events.args()[2]).value_or(0) == 0 ? "hdel" : "hexpire");
}
template <int64_t kUnitMs>
void hexpireat_events(const KeyEvents& events) {
    const bool has_come = parse_integer(events.args()[2]).value_or(0) <= events.now_ms() / kUnitMs;
    events.emit_each(has_come ? "hdel" : "hexpire");
}

/// The event of a command with EX, PX, EXAT or PXAT. Each field takes `step` words.
std::string_view expiry_event(const KeyEvents& events, size_t step) {
    const auto has_come = [&events](std::string_view option, std::string_view value) {
        const ExpiryUnit unit = expiry_unit(option);
        const int64_t now = unit == ExpiryUnit::at_seconds ? events.now_ms() / 1000 : events.now_ms();
        return unit != ExpiryUnit::none && parse_integer(value).value_or(0) <= (is_absolute(unit) ? now : 0);
    };
    const FieldPlaces fields = find_fields(events.args(), step);
    for (const Args options :
         {events.args().first(fields.first).subspan(2), events.args().subspan(fields.end)})
        if (std::ranges::adjacent_find(options, has_come) != options.end()) return "hdel";
    return "hexpire";
}

void hgetex_events(const KeyEvents& events) {
    const auto is_persist = [](std::string_view word) { return word_is(word, "persist"); };
    events.emit_each(has_option(events.args(), 1, is_persist) ? "hpersist" : expiry_event(events, 1));
}

void hsetex_events(const KeyEvents& events) {
    for (const KeyChange& change : events.changes()) {
        const bool is_transient = change.event == "hset";
        if (!is_transient && events.emit_common(change)) continue;
        if (is_transient || change.what == KeyChange::What::added) events.add('n', change, "new");
        events.add('h', change, "hset");
        if (has_option(events.args(), 2, is_expiry_option)) events.add('h', change, expiry_event(events, 2));
        if (is_transient || change.what == KeyChange::What::removed) events.add('g', change, "del");
    }
}

void replicate_fields(ReplicaFeed& feed) {
    send_fields(feed, find_fields(feed.args(), 1), FieldChange::expiry);
}

void replicate_hsetex(ReplicaFeed& feed) {
    send_fields(feed, find_fields(feed.args(), 2));
}

constexpr KeySpec kExpires[] = {{.flags = kKeyRW | kKeyAccess | kKeyUpdate,
                                 .notes = "Counts as a write, since an option may change the expiry"}};

constexpr uint64_t kReadFast = kCatRead | kCatHash | kCatFast;
constexpr uint64_t kWriteFast = kCatWrite | kCatHash | kCatFast;

constexpr CommandSpec kCommands[] = {
    on_write({"hexpire", -6, kWrite | kFast, kWriteFast, kUpdates, expire_fields<ExpiryUnit::seconds>},
             {'h', hexpire_events, kThenDel}, replicate_fields),
    on_write({"hexpireat", -6, kWrite | kFast, kWriteFast, kUpdates, expire_fields<ExpiryUnit::at_seconds>},
             {'h', hexpireat_events<1000>, kThenDel}, replicate_fields),
    {"hexpiretime", -5, kReadonly | kFast, kReadFast, kReads, hexpiretime},
    on_write({"hgetdel", -5, kWrite | kFast, kWriteFast, kReadsAndDeletes, hgetdel}, {'h', "hdel", kThenDel},
             replicate_fields),
    on_write({"hgetex", -5, kWrite | kFast, kWriteFast, kExpires, hgetex}, {'h', hgetex_events, kThenDel},
             replicate_fields),
    on_write({"hpersist", -5, kWrite | kFast, kWriteFast, kUpdates, hpersist}, {'h', "hpersist"},
             replicate_fields),
    on_write({"hpexpire", -6, kWrite | kFast, kWriteFast, kUpdates, expire_fields<ExpiryUnit::milliseconds>},
             {'h', hexpire_events, kThenDel}, replicate_fields),
    on_write(
        {"hpexpireat", -6, kWrite | kFast, kWriteFast, kUpdates, expire_fields<ExpiryUnit::at_milliseconds>},
        {'h', hexpireat_events<1>, kThenDel}, replicate_fields),
    {"hpexpiretime", -5, kReadonly | kFast, kReadFast, kReads, hpexpiretime},
    {"hpttl", -5, kReadonly | kFast, kReadFast, kReads, hpttl},
    on_write({"hsetex", -6, kWrite | kDenyOom | kFast, kWriteFast, kUpdates, hsetex},
             {'h', hsetex_events, kThenDel}, replicate_hsetex),
    {"httl", -5, kReadonly | kFast, kReadFast, kReads, httl},
};

}  // namespace hash_expiry_cc
}  // namespace

std::span<const CommandSpec> hash_expiry_commands() {
    return hash_expiry_cc::kCommands;
}

}  // namespace torc
