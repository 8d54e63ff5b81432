// Strings that hold numbers: INCR and its kin.
#include <cmath>
#include <limits>
#include <string>

#include "commands/effects/replica_feed.h"
#include "commands/families.h"
#include "commands/string/string_value.h"
#include "resp/extended_float.h"

namespace torc {
namespace {
namespace counter_cc {

void add(Call& call, int64_t amount) {
    const std::string_view key = call.args[1];
    const auto value = find_string_to_change(call, key);
    if (!value) return;
    int64_t number = 0;
    if (value->exists) {
        const auto parsed = integer_argument(call, value->bytes);
        if (!parsed) return;
        number = *parsed;
    }
    if (__builtin_add_overflow(number, amount, &number)) return call.reply.error(errors::kOverflow);
    char digits[kMaxIntegerChars];
    call.keys.add(key, amount, {digits, format_integer(digits, number)}, value->expire_at_ms);
    call.reply.integer(number);
}

void incr(Call& call) {
    add(call, 1);
}
void decr(Call& call) {
    add(call, -1);
}

void incrby(Call& call) {
    const auto amount = integer_argument(call, call.args[2]);
    if (amount) add(call, *amount);
}

void decrby(Call& call) {
    const auto amount = integer_argument(call, call.args[2]);
    if (!amount) return;
    if (*amount == std::numeric_limits<int64_t>::min())
        return call.reply.error("ERR decrement would overflow");
    add(call, -*amount);
}

void incrbyfloat(Call& call) {
    const std::string_view key = call.args[1];
    const auto value = find_string_to_change(call, key);
    if (!value) return;
    long double sum = 0;
    if (value->exists) {
        const auto number = parse_extended(value->bytes);
        if (!number) return call.reply.error(errors::kNotFloat);
        sum = *number;
    }
    const auto amount = parse_extended(call.args[2]);
    if (!amount) return call.reply.error(errors::kNotFloat);
    sum = to_extended(sum + *amount);
    if (!std::isfinite(sum)) return call.reply.error("ERR increment would produce NaN or Infinity");
    const std::string text = format_long_double(sum);
    if (!entry_fits(call, text.size(), value->bytes.size())) return;
    call.keys.add_decimal(key, *amount, text, value->expire_at_ms);
    // Where increments are counted the sum is exact, and `text`, as in Redis, may not be.
    const auto shown = call.keys.look(key, 0);
    call.reply.bulk(shown ? shown->bytes : text);
}

constexpr uint64_t kFlags = kWrite | kDenyOom | kFast;
constexpr uint64_t kCategories = kCatWrite | kCatString | kCatFast;

constexpr CommandSpec kCommands[] = {
    on_write({"decr", 2, kFlags, kCategories, kReadsAndUpdates, decr}, {'$', "incrby"}, replicate_values),
    on_write({"decrby", 3, kFlags, kCategories, kReadsAndUpdates, decrby}, {'$', "incrby"}, replicate_values),
    on_write({"incr", 2, kFlags, kCategories, kReadsAndUpdates, incr}, {'$', "incrby"}, replicate_values),
    on_write({"incrby", 3, kFlags, kCategories, kReadsAndUpdates, incrby}, {'$', "incrby"}, replicate_values),
    on_write({"incrbyfloat", 3, kFlags, kCategories, kReadsAndUpdates, incrbyfloat}, {'$', "incrbyfloat"},
             replicate_values),
};

}  // namespace counter_cc
}  // namespace

std::span<const CommandSpec> counter_commands() {
    return counter_cc::kCommands;
}

}  // namespace torc
