// INCREX, of Redis 8.8: an increment with bounds and an expiry.
#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <limits>
#include <optional>
#include <string>
#include <utility>

#include "commands/effects/key_events.h"
#include "commands/effects/replica_feed.h"
#include "commands/families.h"
#include "commands/keys/expiry_argument.h"
#include "resp/extended_float.h"

namespace torc {
namespace {
namespace bounded_counter_cc {

using Word = std::optional<std::string_view>;

/// The options as they were written. Their numbers are checked once it is known whether they are floats.
struct Options {
    Word amount, lowest, highest;
    bool is_float = false, saturates = false, persists = false, keeps_expiry = false;
    bool is_malformed = false;  // reading stopped at an unknown or repeated option
    ExpiryOption expiry;

    /// Takes args[at], and moves `at` to its value. Returns false for an unknown or repeated option.
    bool take(Args args, size_t& at) {
        const std::string_view word = args[at];
        const auto take_value = [&](Word& value) {
            if (value || at + 1 == args.size()) return false;
            value = args[++at];
            return true;
        };
        if (word_is(word, "byint") || word_is(word, "byfloat")) {
            if (!amount) is_float = word_is(word, "byfloat");
            return take_value(amount);
        }
        if (word_is(word, "lbound")) return take_value(lowest);
        if (word_is(word, "ubound")) return take_value(highest);
        if (word_is(word, "saturate")) return !std::exchange(saturates, true);
        if (persists) return false;
        if (word_is(word, "enx")) return !std::exchange(keeps_expiry, true);
        if (expiry.is_given()) return false;
        if (!word_is(word, "persist")) return expiry.take(args, at);
        persists = true;
        return !keeps_expiry;
    }
};

/// The arithmetic of BYINT or BYFLOAT. `Sum` holds the sum of any two numbers, or becomes infinite.
struct Integers {
    using Number = int64_t;
    using Sum = __int128;
    static constexpr std::string_view kMalformed = "is not an integer or out of range";
    static constexpr Number kLowest = std::numeric_limits<Number>::lowest();
    static constexpr Number kHighest = std::numeric_limits<Number>::max();

    static Sum sum(Sum a, Sum b) { return a + b; }
    static std::optional<Number> parse(std::string_view word) { return parse_integer(word); }
    static std::string text(Number number) { return std::to_string(number); }
    static void add(Call& call, Number amount, std::string_view sum, int64_t expire_at_ms) {
        call.keys.add(call.args[1], amount, sum, expire_at_ms);
    }
    static void reply(Call& call, Number number) { call.reply.integer(number); }
};
struct Floats {
    using Number = long double;
    using Sum = long double;
    static constexpr std::string_view kMalformed = "is not a valid float";
    static constexpr Number kLowest = -kHighestExtended, kHighest = kHighestExtended;

    static Sum sum(Sum a, Sum b) { return to_extended(a + b); }
    static std::optional<Number> parse(std::string_view word) { return parse_extended(word); }
    static std::string text(Number number) { return format_long_double(number); }
    /// The bounds hold for the rounded sum, so a cluster must not add the amount exactly.
    static void add(Call& call, Number /*amount*/, std::string_view sum, int64_t expire_at_ms) {
        call.keys.put_incremented(call.args[1], ValueType::string, sum, expire_at_ms, {});
    }
    static void reply(Call& call, Number number) {
        call.reply.resp3() ? call.reply.raw(fmt::format(",{}\r\n", text(number)))
                           : call.reply.bulk(text(number));
    }
};

template <class Kind>
class Increment {
    using Number = typename Kind::Number;
    using Sum = typename Kind::Sum;
    static constexpr Number kLowest = Kind::kLowest, kHighest = Kind::kHighest;

  public:
    Increment(Call& call, const Options& options) : call_(call), options_(options) {}

    void run() {
        if (!read_arguments()) return;
        const auto at_ms = options_.expiry.time_ms(call_);
        const auto value = at_ms ? find_string_to_change(call_, call_.args[1]) : std::nullopt;
        Number before = 0;
        if (!at_ms || !value || !read(value->exists ? Word(value->bytes) : Word(), "value", before)) return;
        if (!is_in_range(before)) return call_.reply.error("ERR value cannot be Infinity");
        const Sum sum = Kind::sum(before, amount_);
        const auto after = static_cast<Number>(std::clamp<Sum>(sum, lowest_, highest_));
        if (after != sum && !options_.saturates) return reply(before, 0);
        const Sum applied = after == sum ? amount_ : difference(after, before);
        if (!is_in_range(applied)) return call_.reply.error("ERR applied increment would overflow");
        const std::string text = Kind::text(after);
        if (!entry_fits(call_, text.size(), value->bytes.size())) return;
        store(static_cast<Number>(applied), text, value->expire_at_ms, *at_ms);
        reply(after, static_cast<Number>(difference(after, before)));  // after rounding
    }

  private:
    static bool is_in_range(Sum number) { return number >= kLowest && number <= kHighest; }
    static Sum difference(Sum a, Sum b) { return Kind::sum(a, -b); }

    /// These return false if they have replied with an error.
    bool read(Word word, std::string_view name, Number& number) {
        if (!word) return true;
        const auto parsed = Kind::parse(*word);
        if (!parsed) return refuse(fmt::format("ERR {} {}", name, Kind::kMalformed));
        number = *parsed;
        return true;
    }
    bool read_arguments() {
        if (!read(options_.amount, "Increment", amount_)) return false;
        if (!is_in_range(amount_)) return refuse("ERR BYFLOAT increment cannot be Infinity");
        if (options_.is_malformed) return refuse(errors::kSyntax);
        if (!read(options_.lowest, "LBOUND", lowest_) || !read(options_.highest, "UBOUND", highest_))
            return false;
        if (lowest_ > highest_) return refuse("ERR LBOUND can't be greater than UBOUND");
        lowest_ = std::clamp(lowest_, kLowest, kHighest);
        highest_ = std::clamp(highest_, kLowest, kHighest);
        return !options_.keeps_expiry || options_.expiry.is_given() ||
               refuse("ERR ENX flag requires an expiration");
    }
    bool refuse(std::string_view error) { return refuse_with(call_, error); }

    void store(Number applied, std::string_view sum, int64_t old_at_ms, int64_t at_ms) {
        const bool sets_expiry =
            options_.expiry.is_given() && !(options_.keeps_expiry && old_at_ms != kNoExpiry);
        if (sets_expiry && at_ms <= call_.expiry_now_ms) {
            call_.keys.erase(call_.args[1]);
            return;
        }
        Kind::add(call_, applied, sum, old_at_ms);
        if (sets_expiry || (options_.persists && old_at_ms != kNoExpiry))
            call_.keys.set_expiry(call_.args[1], at_ms);
    }
    void reply(Number value, Number applied) {
        call_.reply.array(2);
        Kind::reply(call_, value);
        Kind::reply(call_, applied);
    }

    Call& call_;
    const Options& options_;
    Number amount_ = 1, lowest_ = kLowest, highest_ = kHighest;
};

// INCREX key [BYINT n | BYFLOAT x] [SATURATE] [LBOUND n] [UBOUND n] [EX s | ... | PERSIST] [ENX]
void increx(Call& call) {
    Options options;
    for (size_t at = 2; at < call.args.size() && !options.is_malformed; ++at)
        options.is_malformed = !options.take(call.args, at);
    options.is_float ? Increment<Floats>(call, options).run() : Increment<Integers>(call, options).run();
}

/// The key's second change is that of its expiry.
void increx_events(const KeyEvents& events) {
    const auto has = [&events](std::string_view option) {
        return std::ranges::any_of(events.args().subspan(2),
                                   [option](std::string_view word) { return word_is(word, option); });
    };
    const auto stores = [](const KeyChange& change) {
        return change.what == KeyChange::What::added || change.what == KeyChange::What::changed;
    };
    events.emit_each(kNoEvent);
    events.emit_for_last('$', has("byfloat") ? "incrbyfloat" : "incrby");
    if (std::ranges::count_if(events.changes(), stores) > 1)
        events.emit_for_last('g', has("persist") ? "persist" : "expire");
}

constexpr CommandSpec kCommands[] = {
    on_write({"increx", -2, kWrite | kDenyOom | kFast, kCatWrite | kCatString | kCatFast, kReadsAndUpdates,
              increx},
             {'$', increx_events}, replicate_values),
};

}  // namespace bounded_counter_cc
}  // namespace

std::span<const CommandSpec> bounded_counter_commands() {
    return bounded_counter_cc::kCommands;
}

}  // namespace torc
