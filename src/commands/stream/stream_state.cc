#include "commands/stream/stream_state.h"

#include "base/bytes/coding.h"
#include "commands/effects/replica_feed.h"
#include "commands/errors.h"
#include "commands/families.h"
#include "commands/stream/group_access.h"
#include "commands/stream/idempotent_add.h"
#include "resp/number.h"

namespace torc {
namespace {
namespace stream_state_cc {

std::optional<int64_t> number_within(std::string_view word, int64_t min, int64_t max = INT64_MAX) {
    const auto number = parse_integer(word);
    return number && *number >= min && *number <= max ? number : std::nullopt;
}

void set_consumer(Call& call, Args words) {
    const auto seen_ms = number_within(words[2], 0), active_ms = number_within(words[3], -1);
    if (!seen_ms || !active_ms || is_producer_record(words[0])) return call.reply.error(errors::kSyntax);
    auto found = find_group(call, call.args[1], words[0], Keyspace::kUsed);
    if (!found) return;
    StreamConsumer consumer = found->group.consumer(words[1]).consumer;
    consumer.seen_ms = *seen_ms;
    consumer.active_ms = *active_ms;
    found->group.set_times(consumer);
    found->store(call, call.args[1], BlockedReaders::keep_waiting);
    call.reply.ok();
}

void set_pending(Call& call, Args words) {
    const auto id = parse_stream_id(words[2]);
    const auto delivered_ms = number_within(words[3], 0), deliveries = number_within(words[4], 0);
    if (!id || !delivered_ms || !deliveries || is_producer_record(words[0]))
        return call.reply.error(errors::kSyntax);
    auto found = find_group(call, call.args[1], words[0], Keyspace::kUsed);
    if (!found) return;
    const uint32_t owner = found->group.consumer(words[1]).consumer.number;
    found->group.give({*id, *delivered_ms, static_cast<uint64_t>(*deliveries), owner});
    found->store(call, call.args[1], BlockedReaders::may_be_served);
    call.reply.ok();
}

void set_max_deleted(Call& call, std::string_view word) {
    auto found = find_existing_stream(call);
    if (!found) return;
    const auto id = parse_stream_id(word);
    if (!id || *id > found->stream.last_id()) return call.reply.error(kBadStreamId);
    found->stream.set_highest_deleted_id(*id);
    store_stream(call, call.args[1], *found, BlockedReaders::keep_waiting);
    call.reply.ok();
}

std::optional<ProducerRecord> parse_producers(Args words) {
    if (words.size() < 4 || words.size() % 3 != 1) return std::nullopt;
    const auto duration_s = number_within(words[0], 1, INT32_MAX),
               size = number_within(words[1], 1, INT32_MAX);
    const auto added = number_within(words[2], 0, INT64_MAX / 2);
    const auto duplicates = number_within(words[3], 0, INT64_MAX / 2);
    if (!duration_s || !size || !added || !duplicates) return std::nullopt;
    ProducerRecord change{{*duration_s, *size}, {}, *added, *duplicates};
    for (size_t at = 4; at < words.size(); at += 3) {
        const std::string_view bytes = words[at + 1];
        const auto entry = parse_stream_id(words[at + 2]);
        if (bytes.size() != sizeof(Hash128) || !entry) return std::nullopt;
        const Hash128 hash{load_le<uint64_t>(bytes.data()), load_le<uint64_t>(bytes.data() + 8)};
        change.producers.push_back({std::string(words[at]), {{hash, *entry}}});
    }
    return change;
}

void set_producers(Call& call, Args words) {
    const auto change = parse_producers(words);
    if (!change) return call.reply.error(errors::kSyntax);
    auto found = find_existing_stream(call);
    if (!found) return;
    StreamProducers producers = producers_of(call, found->stream);
    producers.apply(*change);
    producers.put_back();
    store_stream(call, call.args[1], *found, BlockedReaders::keep_waiting);
    call.reply.ok();
}

void xstate(Call& call) {
    const std::string_view part = call.args[2];
    const Args words = call.args.subspan(3);
    if (word_is(part, "consumer") && words.size() == 4) return set_consumer(call, words);
    if (word_is(part, "pending") && words.size() == 5) return set_pending(call, words);
    if (word_is(part, "maxdeletedid") && words.size() == 1) return set_max_deleted(call, words[0]);
    if (word_is(part, "producers")) return set_producers(call, words);
    call.reply.error(errors::kSyntax);
}

void replicate_xstate(ReplicaFeed& feed) {
    std::vector<std::string_view> words(feed.args().begin(), feed.args().end());
    words.at(0) = kStreamStateCommand;  // it may be renamed here
    feed.send_to_torc(words);
}

constexpr CommandSpec kCommands[] = {
    on_write({"torc.xstate", -4, kWrite | kDenyOom, kCatWrite | kCatStream | kCatSlow, kUpdates, xstate},
             {'t', kNoEvent}, replicate_xstate),
};

}  // namespace stream_state_cc
}  // namespace

StreamState consumer_state(std::string_view group, const StreamConsumer& consumer) {
    return {"CONSUMER", std::string(group), std::string(consumer.name), std::to_string(consumer.seen_ms),
            std::to_string(consumer.active_ms)};
}

StreamState pending_state(std::string_view group, std::string_view consumer, const PendingEntry& entry) {
    return {"PENDING",
            std::string(group),
            std::string(consumer),
            entry.id.text(),
            std::to_string(entry.delivered_ms),
            std::to_string(entry.deliveries)};
}

StreamState max_deleted_state(StreamId id) {
    return {"MAXDELETEDID", id.text()};
}

StreamState producers_state(const ProducerRecord& change) {
    StreamState words = {"PRODUCERS"};
    for (const int64_t number :
         {change.settings.duration_s, change.settings.max_messages, change.added, change.duplicates})
        words.push_back(std::to_string(number));
    for (const ProducerRecord::Producer& producer : change.producers) {
        for (const ProducerRecord::Message& message : producer.messages) {
            std::string hash;
            append_le(hash, message.hash.low);
            append_le(hash, message.hash.high);
            words.insert(words.end(), {producer.name, hash, message.entry.text()});
        }
    }
    return words;
}

std::span<const CommandSpec> stream_state_commands() {
    return stream_state_cc::kCommands;
}

}  // namespace torc
