#include "bus/message_batch.h"

#include <utility>

#include "cluster/wire/wire.h"

namespace torc {
namespace {

/// The body of a single message begins with a lower number.
constexpr uint8_t kMessageBatchMark = 3;
constexpr uint8_t kBatchedPlain = 0, kBatchedShard = 1, kBatchedEvent = 2;

uint8_t batched_type(const PublishMessage& message) {
    if (message.to_shard_channel) return kBatchedShard;
    return message.is_event ? kBatchedEvent : kBatchedPlain;
}

void write_message_gap(WireWriter& out, const MessageBatch::Gap& gap) {
    out.i64(gap.last_number);
    out.varint(gap.channels.size());
    for (const MessageBatch::Channel& channel : gap.channels) {
        out.u8(channel.is_shard_channel ? 1 : 0);
        out.string(channel.name);
    }
}

MessageBatch::Gap read_message_gap(WireReader& in) {
    MessageBatch::Gap gap{in.i64()};
    for (uint64_t left = in.varint(in.left()); left != 0 && in.ok(); --left)
        gap.channels.push_back({in.flag(), in.string(in.left())});
    return gap;
}

}  // namespace

void append_message(std::string& frame, const MessageBatch& batch) {
    WireWriter out;
    out.u8(batch.gap ? 1 : 0);
    if (batch.gap) write_message_gap(out, *batch.gap);
    for (const auto& [number, message] : batch.entries) {
        out.i64(number);
        out.u8(batched_type(message));
        out.string(message.channel);
        out.string(message.text);
    }
    append_fields(frame, BusKind::publish, out.bytes(), kMessageBatchMark, batch.actor, batch.sent_ns);
}

bool is_message_batch(std::string_view body) {
    return body.starts_with(static_cast<char>(kMessageBatchMark));
}

std::optional<MessageBatch> decode_message_batch(std::string_view body) {
    WireReader in(body);
    if (in.u8() != kMessageBatchMark) return std::nullopt;
    MessageBatch batch{in.u64(), in.i64()};
    if (batch.sent_ns < 0) return std::nullopt;
    if (in.flag()) batch.gap = read_message_gap(in);
    while (in.ok() && in.left() != 0) {
        const int64_t number = in.i64();
        const uint64_t type = in.varint(kBatchedEvent);
        batch.entries.push_back(
            {number,
             {type == kBatchedShard, in.string(in.left()), in.string(in.left()), type == kBatchedEvent}});
    }
    return in.finish(std::move(batch));
}

}  // namespace torc
