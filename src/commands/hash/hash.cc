// The basic hash commands. Field expiry is in hash_expiry.cc.

#include <algorithm>
#include <boost/container/small_vector.hpp>
#include <cmath>
#include <string>

#include "base/random/thread_rng.h"
#include "commands/effects/replica_feed.h"
#include "commands/entry_limit.h"
#include "commands/errors.h"
#include "commands/families.h"
#include "commands/hash/hash_access.h"
#include "commands/hash/hash_replication.h"
#include "commands/keys/collection_scan.h"
#include "commands/random_count.h"
#include "resp/extended_float.h"
#include "resp/number.h"

namespace torc {
namespace {
namespace hash_cc {

bool put_pairs(Call& call, int64_t& added) {
    if (call.args.size() % 2 != 0) return refuse_with(call, errors::wrong_arity(call.spec.name));
    auto found = find_hash_to_change(call, call.args[1]);
    if (!found) return false;
    for (size_t i = 2; i < call.args.size(); i += 2) {
        added += set_field(call, found->fields, call.args[i], call.args[i + 1]);
        if (call.blind != nullptr) call.blind->elements.push_back(call.args[i]);
    }
    return store_hash(call, call.args[1], *found);
}

void hset(Call& call) {
    int64_t added = 0;
    if (put_pairs(call, added)) call.reply.integer(added);
}

void hmset(Call& call) {
    int64_t added = 0;
    if (put_pairs(call, added)) call.reply.ok();
}

void hsetnx(Call& call) {
    auto found = find_hash_to_change(call, call.args[1]);
    if (!found) return;
    if (found->fields.find(call.args[2])) return call.reply.integer(0);
    set_field(call, found->fields, call.args[2], call.args[3]);
    if (store_hash(call, call.args[1], *found)) call.reply.integer(1);
}

void reply_value(Call& call, const std::optional<HashField>& field) {
    field ? call.reply.bulk(field->value) : call.reply.null();
}

void hget(Call& call) {
    auto found = find_hash(call, call.args[1]);
    if (found) reply_value(call, found->fields.find(call.args[2]));
}

void hmget(Call& call) {
    auto found = find_hash(call, call.args[1]);
    if (!found) return;
    const Args names = call.args.subspan(2);
    call.reply.array(names.size());
    for (const std::string_view name : names) reply_value(call, found->fields.find(name));
}

void hgetall(Call& call) {
    const auto found = find_hash(call, call.args[1]);
    if (!found) return;
    call.reply.map(found->fields.size());
    found->fields.walk([&](const HashField& field) {
        call.reply.bulk(field.name);
        call.reply.bulk(field.value);
    });
}

void hkeys(Call& call) {
    const auto found = find_hash(call, call.args[1]);
    if (!found) return;
    call.reply.array(found->fields.size());
    found->fields.walk([&](const HashField& field) { call.reply.bulk(field.name); });
}

void hvals(Call& call) {
    const auto found = find_hash(call, call.args[1]);
    if (!found) return;
    call.reply.array(found->fields.size());
    found->fields.walk([&](const HashField& field) { call.reply.bulk(field.value); });
}

void hlen(Call& call) {
    const auto found = find_hash(call, call.args[1]);
    if (found) call.reply.integer(static_cast<int64_t>(found->fields.size()));
}

void hstrlen(Call& call) {
    auto found = find_hash(call, call.args[1]);
    if (!found) return;
    const auto field = found->fields.find(call.args[2]);
    call.reply.integer(field ? static_cast<int64_t>(field->value.size()) : 0);
}

void hexists(Call& call) {
    auto found = find_hash(call, call.args[1]);
    if (found) call.reply.integer(found->fields.find(call.args[2]).has_value());
}

void hdel(Call& call) {
    auto found = find_hash_to_change(call, call.args[1]);
    if (!found) return;
    const Args names = call.args.subspan(2);
    boost::container::small_vector<size_t, 8> removed;
    found->fields.erase_all(names, [&removed](size_t index, std::string_view) { removed.push_back(index); });
    std::ranges::sort(removed);  // events list the fields in the command's order
    for (const size_t index : removed) call.keys.note_changed_field(names[index]);
    if (removed.empty() || store_hash(call, call.args[1], *found))
        call.reply.integer(static_cast<int64_t>(removed.size()));
}

void hincrby(Call& call) {
    const auto amount = parse_integer(call.args[3]);
    if (!amount) return call.reply.error(errors::kNotInteger);
    auto found = find_hash_to_change(call, call.args[1]);
    if (!found) return;
    int64_t number = 0;
    int64_t expire_at_ms = kNoExpiry;
    if (const auto field = found->fields.find(call.args[2])) {
        const auto parsed = parse_integer(field->value);
        if (!parsed) return call.reply.error("ERR hash value is not an integer");
        number = *parsed;
        expire_at_ms = field->expire_at_ms;
    }
    if (__builtin_add_overflow(number, *amount, &number)) return call.reply.error(errors::kOverflow);
    char digits[kMaxIntegerChars];
    set_field(call, found->fields, call.args[2], {digits, format_integer(digits, number)}, expire_at_ms);
    if (store_hash(call, call.args[1], found->fields, found->expire_at_ms, call.args[2]))
        call.reply.integer(number);
}

void hincrbyfloat(Call& call) {
    const auto amount = parse_extended(call.args[3]);
    if (!amount) return call.reply.error(errors::kNotFloat);
    if (!std::isfinite(*amount)) return call.reply.error("ERR value is NaN or Infinity");
    auto found = find_hash_to_change(call, call.args[1]);
    if (!found) return;
    long double sum = *amount;
    int64_t expire_at_ms = kNoExpiry;
    if (const auto field = found->fields.find(call.args[2])) {
        const auto number = parse_extended(field->value);
        if (!number) return call.reply.error("ERR hash value is not a float");
        sum = to_extended(sum + *number);
        expire_at_ms = field->expire_at_ms;
    }
    if (!std::isfinite(sum)) return call.reply.error("ERR increment would produce NaN or Infinity");
    const std::string text = format_long_double(sum);
    if (!entry_fits(call, text.size())) return;
    set_field(call, found->fields, call.args[2], text, expire_at_ms);
    if (store_hash(call, call.args[1], found->fields, found->expire_at_ms, call.args[2]))
        call.reply.bulk(text);
}

void reply_one_field(Call& call) {
    const auto found = find_hash(call, call.args[1]);
    if (!found) return;
    const uint64_t size = found->fields.size();
    if (size == 0) return call.reply.null();
    Rng& rng = thread_rng();
    call.reply.bulk(found->fields.fields_at(distinct_places(rng, size, 1))[0].name);
}

void hrandfield(Call& call) {
    if (call.args.size() == 2) return reply_one_field(call);
    const auto count = random_count_with_option(call, "withvalues");
    if (!count) return;
    const bool with_values = call.args.size() == 4;
    const auto found = find_hash(call, call.args[1]);
    if (!found) return;
    const uint64_t size = found->fields.size();
    if (size == 0 || *count == 0) return call.reply.array(0);
    const uint64_t chosen =
        *count < 0 ? static_cast<uint64_t>(-*count) : std::min(static_cast<uint64_t>(*count), size);
    call.reply.array(with_values && !call.reply.resp3() ? chosen * 2 : chosen);
    Rng& rng = thread_rng();
    choose_places(call.reply, rng, size, *count, [&](const std::vector<uint64_t>& places) {
        for (const HashField& field : found->fields.fields_at(places)) {
            if (with_values && call.reply.resp3()) call.reply.array(2);
            call.reply.bulk(field.name);
            if (with_values) call.reply.bulk(field.value);
        }
    });
}

void hscan(Call& call) {
    const auto cursor = cursor_argument(call, 2);
    if (!cursor) return;
    const auto found = find_hash(call, call.args[1]);
    if (!found) return;
    const HashValue& hash = found->fields;
    scan_collection(call, ScanOf::fields, hash.empty(), [&](const ScanOptions& options, ScanBatch& batch) {
        const auto add = [&](const HashField& field) {
            if (!options.matches(field.name)) return;
            batch.add(field.name);
            if (!options.without_values) batch.add(field.value);
        };
        if (hash.outgrown()) return hash.scan(*cursor, static_cast<uint64_t>(options.count), add);
        hash.walk(add);  // Redis returns a small one whole
        return uint64_t{0};
    });
}

void replicate_hdel(ReplicaFeed& feed) {
    send_verbatim_or_fields(feed, {.first = 2, .step = 1});
}

/// Replicates a command of the form `key field value [field value ...]`.
void replicate_pairs(ReplicaFeed& feed) {
    send_verbatim_or_fields(feed, {.first = 2, .step = 2});
}

/// Sends the sum, since a replica might round differently.
void replicate_hincrbyfloat(ReplicaFeed& feed) {
    send_fields(feed, {.first = 2, .step = 2});
}

constexpr uint64_t kReadFast = kCatRead | kCatHash | kCatFast;
constexpr uint64_t kReadSlow = kCatRead | kCatHash | kCatSlow;
constexpr uint64_t kWriteFast = kCatWrite | kCatHash | kCatFast;

constexpr CommandSpec kCommands[] = {
    on_write(with_prefetch({"hdel", -3, kWrite | kFast, kWriteFast, kDeletes, hdel}, prefetch_field),
             {'h', "hdel", kThenDel}, replicate_hdel),
    with_prefetch({"hexists", 3, kReadonly | kFast, kReadFast, kMeasures, hexists}, prefetch_field),
    with_prefetch({"hget", 3, kReadonly | kFast, kReadFast, kReads, hget}, prefetch_field),
    {"hgetall", 2, kReadonly, kReadSlow, kReads, hgetall},
    on_write(with_prefetch({"hincrby", 4, kWrite | kDenyOom | kFast, kWriteFast, kReadsAndUpdates, hincrby},
                           prefetch_field),
             {'h', "hincrby"}, replicate_pairs),
    on_write({"hincrbyfloat", 4, kWrite | kDenyOom | kFast, kWriteFast, kReadsAndUpdates, hincrbyfloat},
             {'h', "hincrbyfloat"}, replicate_hincrbyfloat),
    {"hkeys", 2, kReadonly, kReadSlow, kReads, hkeys},
    {"hlen", 2, kReadonly | kFast, kReadFast, kMeasures, hlen},
    with_prefetch({"hmget", -3, kReadonly | kFast, kReadFast, kReads, hmget}, prefetch_field),
    blind<Blindness::adds>(on_write(
        with_prefetch({"hmset", -4, kWrite | kDenyOom | kFast, kWriteFast, kUpdates, hmset}, prefetch_field),
        {'h', "hset"}, replicate_pairs)),
    blind<Blindness::adds>(on_write(
        with_prefetch({"hset", -4, kWrite | kDenyOom | kFast, kWriteFast, kUpdates, hset}, prefetch_field),
        {'h', "hset"}, replicate_pairs)),
    on_write(
        with_prefetch({"hsetnx", 4, kWrite | kDenyOom | kFast, kWriteFast, kInserts, hsetnx}, prefetch_field),
        {'h', "hset"}, replicate_pairs),
    with_prefetch({"hstrlen", 3, kReadonly | kFast, kReadFast, kMeasures, hstrlen}, prefetch_field),
    {"hvals", 2, kReadonly, kReadSlow, kReads, hvals},
    {"hrandfield", -2, kReadonly, kReadSlow, kReads, hrandfield},
    {"hscan", -3, kReadonly, kReadSlow, kReads, hscan},
};

}  // namespace hash_cc
}  // namespace

std::span<const CommandSpec> hash_commands() {
    return hash_cc::kCommands;
}

}  // namespace torc
