#include "commands/stream/idempotent_add.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>

#include "base/bytes/coding.h"
#include "base/config/config.h"
#include "base/hashing/hash.h"
#include "commands/errors.h"
#include "commands/families.h"
#include "commands/node_view.h"
#include "commands/stream/group_replication.h"
#include "commands/stream/stream_argument.h"
#include "resp/number.h"

namespace torc {
namespace {
namespace idempotent_add_cc {

struct Setting {
    std::string_view option, unit;
    int64_t max;
    std::optional<int64_t> value = {};

    /// Returns the error, or an empty string.
    std::string take(std::string_view word) {
        if (value) return fmt::format("ERR {} specified multiple times", option);
        value = parse_integer(word);
        if (!value) return std::string(errors::kNotInteger);
        if (*value >= 1 && *value <= max) return {};
        return fmt::format("ERR {} must be between 1 and {} {}", option, max, unit);
    }
};

// XCFGSET key [IDMP-DURATION seconds] [IDMP-MAXSIZE count]
void xcfgset(Call& call) {
    auto found = find_existing_stream(call);
    if (!found) return;
    if (call.args.size() == 2) return call.reply.error("ERR At least one parameter must be specified");
    Setting duration{"IDMP-DURATION", "seconds", 86400}, size{"IDMP-MAXSIZE", "entries", 10000};
    for (size_t at = 2; at < call.args.size(); at += 2) {
        const bool is_duration = word_is(call.args[at], "idmp-duration");
        if (at + 1 == call.args.size() || !(is_duration || word_is(call.args[at], "idmp-maxsize")))
            return call.reply.error(errors::kSyntax);
        const std::string error = (is_duration ? duration : size).take(call.args[at + 1]);
        if (!error.empty()) return call.reply.error(error);
    }
    StreamProducers producers = producers_of(call, found->stream);
    const ProducerSettings old = producers.settings();
    producers.configure({duration.value.value_or(old.duration_s), size.value.value_or(old.max_messages)});
    StreamNotes(call, call.args[1]).producers(producers);
    producers.put_back();
    store_stream(call, call.args[1], *found, BlockedReaders::keep_waiting);
    call.reply.ok();
}

// XIDMPRECORD key producer message entry
void xidmprecord(Call& call) {
    const std::string_view producer = call.args[2], message = call.args[3];
    const auto entry = stream_id_argument(call, call.args[4]);
    if (!entry) return;
    if (producer.empty()) return call.reply.error("ERR producer ID must be non-empty");
    if (message.empty()) return call.reply.error("ERR idempotent ID must be non-empty");
    auto found = find_existing_stream(call);
    if (!found) return;
    if (!found->stream.contains(*entry)) return call.reply.error("ERR No such message in stream");
    StreamProducers producers = producers_of(call, found->stream);
    if (const auto known = producers.find(producer, message)) {
        if (*known == *entry) return call.reply.ok();
        return call.reply.error("ERR IID already exists for this producer with a different stream ID");
    }
    producers.remember(producer, message, *entry);
    StreamNotes(call, call.args[1]).remembered(producers, producer, message, *entry);
    producers.put_back();
    store_stream(call, call.args[1], *found, BlockedReaders::keep_waiting);
    call.reply.ok();
}

constexpr uint64_t kWriteFast = kCatWrite | kCatStream | kCatFast;

constexpr CommandSpec kCommands[] = {
    on_write({"xcfgset", -2, kWrite | kFast, kWriteFast, kUpdates, xcfgset}, {'t', kNoEvent},
             replicate_notes),
    on_write({"xidmprecord", 5, kWrite | kDenyOom | kFast, kWriteFast, kUpdates, xidmprecord},
             {'t', kNoEvent}, replicate_notes),
};

}  // namespace idempotent_add_cc
}  // namespace

std::string IdempotencyOption::message_of(Args entry) const {
    if (!message.empty()) return std::string(message);
    Hash128 sum, parity;
    std::string bytes;
    for (size_t at = 0; at + 1 < entry.size(); at += 2) {
        bytes = entry[at];
        append_le(bytes, uint64_t{entry[at].size()});
        const Hash128 pair = hash128(bytes.append(entry[at + 1]), 0);
        parity = {parity.low ^ pair.low, parity.high ^ pair.high};
        sum = {sum.low + pair.low, sum.high + pair.high};
    }
    bytes.clear();
    append_le(bytes, sum.low ^ std::rotl(parity.high, 1));
    append_le(bytes, sum.high ^ std::rotl(parity.low, 1));
    return bytes;
}

size_t idempotency_option_words(Args args, size_t at) {
    const size_t words = word_is(args[at], "idmp") ? 3 : word_is(args[at], "idmpauto") ? 2 : 0;
    if (words == 0 || at + words > args.size()) return 0;
    return at + words < args.size() && word_is(args[at + words], "replayed") ? words + 1 : words;
}

bool take_idempotency_option(Call& call, size_t at, IdempotencyOption& option) {
    const auto refuse = [&call](std::string_view why) {
        return refuse_with(call, fmt::format("ERR syntax error, {}", why));
    };
    if (option.is_given()) return refuse("IDMP/IDMPAUTO specified multiple times");
    const bool is_automatic = word_is(call.args[at], "idmpauto");
    option = {call.args[at + 1], is_automatic ? std::string_view() : call.args[at + 2]};
    option.is_replayed = idempotency_option_words(call.args, at) > (is_automatic ? 2 : 3);
    if (option.producer.empty())
        return refuse(fmt::format("{} requires a non-empty producer ID", is_automatic ? "IDMPAUTO" : "IDMP"));
    return is_automatic || !option.message.empty() || refuse("IDMP requires a non-empty idempotent ID");
}

StreamProducers producers_of(Call& call, StreamValue& stream) {
    const auto configured = [&call](std::string_view directive) {
        return parse_integer(call.node.config().text(directive)).value_or(0);
    };
    const auto usual = [&configured] {
        return ProducerSettings{configured("stream-idmp-duration"), configured("stream-idmp-maxsize")};
    };
    return {stream.groups(), usual, call.now_ms};
}

std::span<const CommandSpec> stream_producer_commands() {
    return idempotent_add_cc::kCommands;
}

}  // namespace torc
