#include "bus/bus_message.h"

#include <bit>

#include "base/bytes/byte_writer.h"
#include "base/bytes/coding.h"
#include "base/config/consistency.h"
#include "cluster/gossip/member_facts.h"
#include "repl/cell/cell_delta.h"
#include "repl/cell/cell_edit.h"

namespace torc {
namespace {

constexpr uint8_t kForHandoffBit = 0x80;  // of an exchange

/// In the epoch of a frame's head.
constexpr uint64_t kHasLsnsBit = uint64_t{1} << 63;
constexpr size_t kForwardHead = 35;  // of the body, before its commands
constexpr uint8_t kReadDigest = 0, kReadCells = 1, kReadExpected = 2, kReadMissing = 3, kReadFetch = 4;
constexpr uint8_t kPublishPlain = 0, kPublishShard = 1, kPublishEvent = 2;
// In the byte of a merge's reason. Each flag announces a string, and the strings follow in this order.
constexpr uint8_t kMergeHasSeen = 0x80, kMergeHasReceipt = 0x40, kMergeHasAuthor = 0x20;
constexpr uint8_t kMergeFlags = kMergeHasSeen | kMergeHasReceipt | kMergeHasAuthor;

/// Writes a message's head now and its length at the end.
class MessageScope {
  public:
    MessageScope(std::string& frame, BusKind kind) : frame_(frame), at_(frame.size()) {
        frame_.push_back(static_cast<char>(kind));
        frame_.append(4, '\0');
    }
    ~MessageScope() {
        store_le<uint32_t>(frame_.data() + at_ + 1,
                           static_cast<uint32_t>(frame_.size() - at_ - kMessageHead));
    }
    MessageScope(const MessageScope&) = delete;
    MessageScope& operator=(const MessageScope&) = delete;

  private:
    std::string& frame_;
    size_t at_;
};

/// For messages whose length is known beforehand. `body` includes the operation's number.
[[gnu::always_inline]] inline void begin_message(ByteWriter& to, BusKind kind, size_t body, uint64_t op) {
    to.fixed(static_cast<uint8_t>(kind));
    to.fixed(static_cast<uint32_t>(body));
    to.fixed(op);
}

[[gnu::always_inline]] inline void write_string(ByteWriter& to, std::string_view bytes) {
    to.fixed(static_cast<uint32_t>(bytes.size()));
    to.bytes(bytes);
}

/// Most are so: an operation's number, one byte, and the rest as it is.
void append_simple(std::string& frame, BusKind kind, uint64_t op, uint8_t byte, std::string_view rest) {
    ByteWriter to(frame, kMessageHead + 9 + rest.size());
    begin_message(to, kind, 9 + rest.size(), op);
    to.fixed(byte);
    to.bytes(rest);
}

void append_string(std::string& to, std::string_view bytes) {
    append_le<uint32_t>(to, static_cast<uint32_t>(bytes.size()));
    to.append(bytes);
}
std::string_view read_string(WireReader& reader) {
    const uint32_t size = reader.u32();
    return reader.ok() ? reader.raw(size) : std::string_view();
}

BusStatus read_status(WireReader& reader, BusStatus highest = BusStatus::later) {
    const uint8_t status = reader.u8();
    if (status > static_cast<uint8_t>(highest)) reader.fail();
    return static_cast<BusStatus>(status);
}

/// A level that isn't one would wait for nobody.
uint8_t read_level(WireReader& reader) {
    const uint8_t level = reader.u8();
    if (level != ForwardMessage::kDefaultLevel && level > static_cast<uint8_t>(Consistency::each_quorum))
        reader.fail();
    return level;
}

/// In a forward, in place of the number of commands: the database comes first, and then that number.
constexpr uint32_t kDatabaseFollows = UINT32_MAX;

/// Returns where the cell begins.
size_t append_key_and_cell(std::string& changes, std::string_view key, std::string_view cell) {
    const size_t cell_at = changes.size() + 8 + key.size();
    ByteWriter to(changes, 8 + key.size() + cell.size());
    to.fixed(static_cast<uint32_t>(key.size()));
    to.fixed(static_cast<uint32_t>(cell.size()));
    to.bytes(key);
    to.bytes(cell);
    return cell_at;
}

}  // namespace

void append_frame_head(std::string& frame, const BusFrameHead& head) {
    ByteWriter to(frame, BusFrameHead::kSize + FrameLsns::kSize);
    to.fixed<uint64_t>(head.cluster_id);
    to.fixed<uint64_t>(head.lsns ? head.epoch | kHasLsnsBit : head.epoch);
    if (!head.lsns) return;
    to.fixed<uint64_t>(head.lsns->logged);
    to.fixed<uint64_t>(head.lsns->followed);
}

void replace_frame_lsns(std::string& frame, const FrameLsns& lsns) {
    if ((load_le<uint64_t>(frame.data() + 8) & kHasLsnsBit) == 0) return;
    store_le<uint64_t>(frame.data() + BusFrameHead::kSize, lsns.logged);
    store_le<uint64_t>(frame.data() + BusFrameHead::kSize + 8, lsns.followed);
}

void append_message(std::string& frame, const MergeMessage& message) {
    const auto reason = static_cast<uint8_t>(message.reason);
    const auto flags = static_cast<uint8_t>((message.seen ? kMergeHasSeen : 0) |
                                            (message.receipt.empty() ? 0 : kMergeHasReceipt) |
                                            (message.author.empty() ? 0 : kMergeHasAuthor));
    if (flags == 0) return append_simple(frame, BusKind::merge, message.op, reason, message.changes);
    const std::string_view seen = message.seen.value_or("");
    const size_t body = 9 + 4 * static_cast<size_t>(std::popcount(flags)) + seen.size() +
                        message.receipt.size() + message.author.size() + message.changes.size();
    ByteWriter to(frame, kMessageHead + body);
    begin_message(to, BusKind::merge, body, message.op);
    to.fixed(static_cast<uint8_t>(reason | flags));
    if (message.seen) write_string(to, seen);
    if (!message.receipt.empty()) write_string(to, message.receipt);
    if (!message.author.empty()) write_string(to, message.author);
    to.bytes(message.changes);
}

void append_message(std::string& frame, const PatchMessage& message) {
    const size_t body = sizeof message.op + message.changes.size();
    ByteWriter to(frame, kMessageHead + body);
    begin_message(to, BusKind::patch, body, message.op);
    to.bytes(message.changes);
}

void append_message(std::string& frame, const AckMessage& message) {
    const size_t at = frame.size();
    append_simple(frame, BusKind::ack, message.op, static_cast<uint8_t>(message.status), message.refused);
    for (unsigned n = 0; n < message.more; ++n) extend_ack(frame, at);
}

void extend_ack(std::string& frame, size_t at) {
    constexpr uint32_t kPlainBody = 9;
    if (load_le<uint32_t>(frame.data() + at + 1) == kPlainBody) {
        store_le(frame.data() + at + 1, kPlainBody + 2);
        frame.append(2, '\0');
    }
    char* const more = frame.data() + at + kMessageHead + kPlainBody;
    store_le(more, static_cast<uint16_t>(load_le<uint16_t>(more) + 1));
}

void append_message(std::string& frame, const SendingMessage& message) {
    append_fields(frame, BusKind::sending, {}, message.number, message.thread, message.threads);
}

void append_message(std::string& frame, const DoubtMessage& message) {
    append_fields(frame, BusKind::doubt, {}, message.node, message.incarnation);
}

void append_message(std::string& frame, const PublishMessage& message) {
    const MessageScope scope(frame, BusKind::publish);
    append_le<uint8_t>(frame, message.to_shard_channel ? kPublishShard : message.is_event ? kPublishEvent : kPublishPlain);
    append_string(frame, message.channel);
    append_string(frame, message.text);
}

void append_message(std::string& frame, const UsersMessage& message) {
    append_fields(frame, BusKind::users, message.news);
}

void append_message(std::string& frame, const FunctionsMessage& message) {
    append_fields(frame, BusKind::functions, message.news);
}

void append_message(std::string& frame, const UsedMessage& message) {
    append_fields(frame, BusKind::used, message.key);
}

void append_message(std::string& frame, const ChangedMessage& message) {
    const MessageScope scope(frame, BusKind::changed);
    for (const std::string_view key : message.keys) append_string(frame, key);
}

void append_message(std::string& frame, const WrittenMessage& message) {
    const MessageScope scope(frame, BusKind::written);
    const bool is_merge = message.event == WrittenMessage::Event::merge;
    append_le<uint8_t>(frame, static_cast<uint8_t>(message.event));
    append_le<uint64_t>(frame, static_cast<uint64_t>(message.time_ns));
    append_le<uint64_t>(frame, is_merge ? static_cast<uint64_t>(message.read_ns) : message.client);
    for (const std::string_view key : message.keys) append_string(frame, key);
}

void append_message(std::string& frame, const SubscribersMessage& message) {
    const MessageScope scope(frame, BusKind::subscribers);
    append_le<uint64_t>(frame, message.source.actor);
    append_le<uint64_t>(frame, message.source.link);
    append_le<uint16_t>(frame, message.source.thread);
    append_le<uint64_t>(frame, message.number);
    append_le<uint8_t>(frame, message.has_cluster_clients ? 1 : 0);
    for (const SubscribersMessage::Entry& entry : message.entries) {
        append_le<uint8_t>(frame, entry.kind);
        append_le<uint32_t>(frame, static_cast<uint32_t>(entry.added));
        append_string(frame, entry.name);
    }
}

void append_message(std::string& frame, const ProgressMessage& message) {
    std::string rest = shard_set_bytes(message.foreign);
    if (message.is_refilling) rest.push_back('\1');
    append_fields(frame, BusKind::progress, rest, message.actor, message.reached, message.wanted, message.takes_part);
}

void append_message(std::string& frame, const ScriptMessage& message) {
    append_fields(frame, BusKind::script, message.text, static_cast<uint8_t>(message.is_withdrawn));
}

void append_message(std::string& frame, const BacklogMessage& message) {
    const auto asked_ms = static_cast<uint64_t>(message.asked_ms);
    if (message.needed_age_ms)
        append_fields(frame, BusKind::backlog, {}, asked_ms, *message.needed_age_ms);
    else
        append_fields(frame, BusKind::backlog, {}, asked_ms);
}

void append_message(std::string& frame, const LeaseRequest& message) {
    if (message.requested_ms)
        append_fields(frame, BusKind::lease_request, {}, static_cast<uint64_t>(*message.requested_ms));
    else
        append_fields(frame, BusKind::lease_request, {});
}

void append_message(std::string& frame, const LeaseGrant& message) {
    append_fields(frame, BusKind::lease_grant, message.missed.any() ? shard_set_bytes(message.missed) : "",
                  static_cast<uint64_t>(message.requested_ms), message.thread, message.threads);
}

void append_message(std::string& frame, const ReadMessage& message) {
    const MessageScope scope(frame, BusKind::read);
    append_le<uint64_t>(frame, message.op);
    const uint8_t of_cells = !message.question.empty() ? kReadFetch : message.since ? kReadMissing : kReadCells;
    append_le<uint8_t>(frame, message.cells ? of_cells : message.expected ? kReadExpected : kReadDigest);
    append_le<uint32_t>(frame, static_cast<uint32_t>(message.keys.size()));
    for (const std::string_view key : message.keys) append_string(frame, key);
    if (!message.cells && message.expected) append_le<uint64_t>(frame, *message.expected);
    if (message.since) append_le<uint64_t>(frame, *message.since);
    frame += message.question;
}

void append_message(std::string& frame, const ReadReply& message) {
    append_fields(frame, BusKind::read_reply, message.changes, message.op,
                  static_cast<uint8_t>(message.status), message.digest);
}

void append_message(std::string& frame, const ForwardMessage& message) {
    PackedCommands unpacked;
    unpacked.db = message.db;
    if (message.packed == nullptr)
        for (const auto& words : message.commands) unpacked.add(words);
    const PackedCommands& commands = message.packed != nullptr ? *message.packed : unpacked;
    const size_t body = kForwardHead + (message.user ? 4 + message.user->size() : 0) +
                        (commands.db != 0 ? 5 : 0) + 4 + commands.bytes().size();
    ByteWriter to(frame, kMessageHead + body);
    begin_message(to, BusKind::forward, body, message.op);
    to.fixed(message.session);
    to.fixed(message.deadline_ms);
    to.fixed(message.stamp);
    to.fixed(static_cast<uint8_t>((message.resp3 ? 1 : 0) | (message.readonly ? 2 : 0) |
                                  (message.joined ? 4 : 0) | (message.transaction ? 8 : 0) |
                                  (message.watches ? 16 : 0) | (message.relayed ? 32 : 0) |
                                  (message.local ? 64 : 0) | (message.user ? 128 : 0)));
    to.fixed(message.read_level);
    to.fixed(message.write_level);
    if (message.user) write_string(to, *message.user);
    if (commands.db != 0) {
        to.fixed(kDatabaseFollows);
        to.fixed(static_cast<uint8_t>(commands.db));
    }
    to.fixed(commands.count());
    to.bytes(commands.bytes());
}

void append_message(std::string& frame, const ForwardReply& message) {
    append_simple(frame, BusKind::forward_reply, message.op, static_cast<uint8_t>(message.status),
                  message.bytes);
}

void append_message(std::string& frame, const ExchangeMessage& message, bool reply) {
    if (reply)
        return append_simple(frame, BusKind::exchange_reply, message.op, static_cast<uint8_t>(message.status),
                             message.bytes);
    const uint8_t least = message.least == kAllOwners ? 0 : message.least;
    append_simple(frame, BusKind::exchange, message.op, least | (message.is_for_handoff ? kForHandoffBit : 0),
                  message.bytes);
}

void append_message(std::string& frame, const ReapMessage& message) {
    const MessageScope scope(frame, BusKind::reap);
    append_le<uint64_t>(frame, message.op);
    append_le<uint32_t>(frame, static_cast<uint32_t>(message.keys.size()));
    for (const auto& [key, digest] : message.keys) {
        append_string(frame, key);
        append_le<uint64_t>(frame, digest);
    }
}

BusFrameReader::BusFrameReader(std::string_view frame) : rest_(frame) {
    if (frame.size() < BusFrameHead::kSize) return;
    head_ = {load_le<uint64_t>(frame.data()), load_le<uint64_t>(frame.data() + 8)};
    rest_.remove_prefix(BusFrameHead::kSize);
    if ((head_.epoch & kHasLsnsBit) != 0) {
        if (rest_.size() < FrameLsns::kSize) return;
        head_.epoch &= ~kHasLsnsBit;
        head_.lsns = FrameLsns{load_le<uint64_t>(rest_.data()), load_le<uint64_t>(rest_.data() + 8)};
        rest_.remove_prefix(FrameLsns::kSize);
    }
    valid_ = true;
}

std::optional<BusFrameReader::Message> BusFrameReader::next() {
    if (!valid_ || rest_.empty()) return std::nullopt;
    const auto kind = static_cast<uint8_t>(rest_.front());
    const bool whole = rest_.size() >= kMessageHead;
    const uint64_t length = whole ? load_le<uint32_t>(rest_.data() + 1) : 0;
    if (!whole || length > rest_.size() - kMessageHead || kind < 1 ||
        kind > static_cast<uint8_t>(BusKind::used)) {
        valid_ = false;
        return std::nullopt;
    }
    const Message message{static_cast<BusKind>(kind), rest_.substr(kMessageHead, length)};
    rest_.remove_prefix(kMessageHead + length);
    return message;
}

[[gnu::flatten]] std::optional<MergeMessage> decode_merge(std::string_view body) {
    WireReader reader(body);
    MergeMessage message;
    message.op = reader.u64();
    uint8_t reason = reader.u8();
    if (const auto flags = static_cast<uint8_t>(reason & kMergeFlags); flags != 0) {
        reason ^= flags;
        if ((flags & kMergeHasSeen) != 0) message.seen = read_string(reader);
        if ((flags & kMergeHasReceipt) != 0) message.receipt = read_string(reader);
        if ((flags & kMergeHasAuthor) != 0) message.author = read_string(reader);
    }
    if (!reader.ok() || reason > static_cast<uint8_t>(MergeReason::repair)) return std::nullopt;
    message.reason = static_cast<MergeReason>(reason);
    message.changes = reader.rest();
    return message;
}

std::optional<PatchMessage> decode_patch(std::string_view body) {
    WireReader reader(body);
    return reader.finish(PatchMessage{reader.u64(), reader.rest()});
}

std::optional<AckMessage> decode_ack(std::string_view body) {
    WireReader reader(body);
    AckMessage message;
    message.op = reader.u64();
    message.status = read_status(reader, BusStatus::concurrent);
    if (message.status == BusStatus::done && reader.left() != 0) message.more = reader.u16();
    if (!reader.ok() || message.status == BusStatus::called || message.status == BusStatus::blocked ||
        (message.status == BusStatus::partly) != (reader.left() != 0))
        return std::nullopt;
    message.refused = reader.rest();
    return message;
}

std::optional<ReadMessage> decode_read(std::string_view body) {
    WireReader reader(body);
    ReadMessage message;
    message.op = reader.u64();
    const uint8_t what = reader.u8();
    if (what > kReadFetch) return std::nullopt;
    message.cells = what == kReadCells || what >= kReadMissing;
    const uint32_t count = reader.u32();
    for (uint32_t i = 0; i < count && reader.ok(); ++i) message.keys.push_back(read_string(reader));
    if (what == kReadExpected) message.expected = reader.u64();
    if (what == kReadMissing) message.since = reader.u64();
    if (what == kReadFetch) message.question = reader.raw(std::max<size_t>(reader.left(), 1));
    if (!reader.finished()) return std::nullopt;
    return message;
}

std::optional<ReadReply> decode_read_reply(std::string_view body) {
    WireReader reader(body);
    return reader.finish(ReadReply{reader.u64(), read_status(reader), reader.u64(), reader.rest()});
}

std::optional<ForwardMessage> decode_forward(std::string_view body) {
    ForwardMessage message;
    if (!decode_forward_into(message, body)) return std::nullopt;
    return message;
}

[[gnu::flatten]] bool decode_forward_into(ForwardMessage& message, std::string_view body) {
    WireReader reader(body);
    message.op = reader.u64();
    message.session = reader.u64();
    message.deadline_ms = reader.i64();
    message.stamp = reader.u64();
    const uint8_t flags = reader.u8();
    message.resp3 = (flags & 1) != 0;
    message.readonly = (flags & 2) != 0;
    message.joined = (flags & 4) != 0;
    message.transaction = (flags & 8) != 0;
    message.watches = (flags & 16) != 0;
    message.relayed = (flags & 32) != 0;
    message.read_level = read_level(reader);
    message.write_level = read_level(reader);
    message.local = (flags & 64) != 0;
    message.user = (flags & 128) != 0 ? std::optional(read_string(reader)) : std::nullopt;
    uint32_t commands = reader.u32();
    message.db = 0;
    if (commands == kDatabaseFollows) {
        message.db = reader.u8();
        commands = reader.u32();
    }
    // A transaction may be empty of commands: it asks only whether what it watches has changed.
    if (!message.transaction && commands != 1) return false;
    size_t used = 0;
    for (uint32_t c = 0; c < commands && reader.ok(); ++c) {
        const uint32_t words = reader.u32();
        if (words == 0) return false;
        if (used == message.commands.size()) message.commands.emplace_back();
        auto& command = message.commands[used++];
        command.clear();
        for (uint32_t i = 0; i < words && reader.ok(); ++i) command.push_back(read_string(reader));
    }
    message.commands.resize(used);
    return reader.finished();
}

std::optional<ForwardReply> decode_forward_reply(std::string_view body) {
    WireReader reader(body);
    ForwardReply message;
    message.op = reader.u64();
    message.status = read_status(reader, BusStatus::trace);
    const bool of_merges = message.status == BusStatus::partly || message.status == BusStatus::doubted ||
                           message.status == BusStatus::unlike || message.status == BusStatus::concurrent;
    if (!reader.ok() || of_merges) return std::nullopt;
    message.bytes = reader.rest();
    return message;
}

std::optional<ExchangeMessage> decode_exchange(std::string_view body) {
    WireReader reader(body);
    ExchangeMessage message;
    message.op = reader.u64();
    const uint8_t bits = reader.u8(), least = bits & ~kForHandoffBit;
    message.is_for_handoff = (bits & kForHandoffBit) != 0;
    if (!reader.ok() || least > kMaxReplicationFactor) return std::nullopt;
    if (least != 0) message.least = least;
    message.bytes = reader.rest();
    return message;
}

std::optional<ExchangeMessage> decode_exchange_reply(std::string_view body) {
    WireReader reader(body);
    return reader.finish(ExchangeMessage{reader.u64(), read_status(reader), reader.rest()});
}

std::optional<SendingMessage> decode_sending(std::string_view body) {
    WireReader reader(body);
    const SendingMessage message{reader.u64(), reader.u16(), reader.u16()};
    return message.thread < message.threads ? reader.finish(message) : std::nullopt;
}

std::optional<DoubtMessage> decode_doubt(std::string_view body) {
    WireReader reader(body);
    const DoubtMessage message{reader.u64(), reader.u64()};
    return message.incarnation <= kHighestIncarnation ? reader.finish(message) : std::nullopt;
}

std::optional<PublishMessage> decode_publish(std::string_view body) {
    WireReader reader(body);
    const uint64_t type = reader.varint(kPublishEvent);
    return reader.finish(
        PublishMessage{type == kPublishShard, read_string(reader), read_string(reader), type == kPublishEvent});
}

std::optional<ProgressMessage> decode_progress(std::string_view body) {
    WireReader reader(body);
    return reader.finish(ProgressMessage{reader.u64(), reader.u64(), reader.u64(), reader.flag(),
                                         shard_set_of(reader.raw(kShardSetBytes)),
                                         reader.left() != 0 && reader.flag()});
}

std::optional<ScriptMessage> decode_script(std::string_view body) {
    WireReader reader(body);
    return reader.finish(ScriptMessage{reader.flag(), reader.raw(reader.left())});
}

std::optional<BacklogMessage> decode_backlog(std::string_view body) {
    WireReader reader(body);
    BacklogMessage message{static_cast<int64_t>(reader.u64()), std::nullopt};
    if (reader.left() != 0) message.needed_age_ms = reader.u32();
    return reader.finish(message);
}

std::optional<LeaseRequest> decode_lease_request(std::string_view body) {
    if (body.empty()) return LeaseRequest{};
    WireReader reader(body);
    return reader.finish(LeaseRequest{static_cast<int64_t>(reader.u64())});
}

std::optional<LeaseGrant> decode_lease_grant(std::string_view body) {
    WireReader reader(body);
    LeaseGrant grant{static_cast<int64_t>(reader.u64()), reader.u16(), reader.u16()};
    if (reader.left() != 0) grant.missed = shard_set_of(reader.raw(kShardSetBytes));
    return grant.thread < grant.threads ? reader.finish(grant) : std::nullopt;
}

std::optional<ChangedMessage> decode_changed(std::string_view body) {
    WireReader reader(body);
    ChangedMessage message;
    while (reader.ok() && reader.left() != 0) message.keys.push_back(read_string(reader));
    if (!reader.ok()) return std::nullopt;
    return message;
}

std::optional<WrittenMessage> decode_written(std::string_view body) {
    WireReader reader(body);
    using Event = WrittenMessage::Event;
    WrittenMessage message{static_cast<Event>(reader.u8()), reader.i64()};
    if (message.event == Event::merge)
        message.read_ns = reader.i64();
    else
        message.client = reader.u64();
    if (message.event > Event::merge || message.read_ns < 0 || message.read_ns > message.time_ns)
        return std::nullopt;
    while (reader.ok() && reader.left() != 0) message.keys.push_back(read_string(reader));
    return reader.finish(std::move(message));
}

std::optional<SubscribersMessage> decode_subscribers(std::string_view body) {
    WireReader reader(body);
    SubscribersMessage message{{reader.u64(), reader.u64(), reader.u16()}, reader.u64(), {}, reader.flag()};
    while (reader.ok() && reader.left() != 0) {
        const auto kind = static_cast<uint8_t>(reader.varint(SubscribersMessage::kKinds - 1));
        message.entries.push_back({kind, static_cast<int32_t>(reader.u32()), read_string(reader)});
    }
    return reader.finish(std::move(message));
}

std::optional<ReapMessage> decode_reap(std::string_view body) {
    WireReader reader(body);
    ReapMessage message;
    message.op = reader.u64();
    const uint32_t count = reader.u32();
    if (count == 0) return std::nullopt;
    for (uint32_t i = 0; i < count && reader.ok(); ++i) {
        const std::string_view key = read_string(reader);
        message.keys.emplace_back(key, reader.u64());
    }
    if (!reader.finished()) return std::nullopt;
    return message;
}

/// The string whose length stands at `at`; empty if it isn't all there.
static std::string_view word_at(std::string_view body, size_t at) {
    if (at > body.size() || body.size() - at < 4) return {};
    const uint32_t size = load_le<uint32_t>(body.data() + at);
    return size <= body.size() - at - 4 ? std::string_view(body.data() + at + 4, size) : std::string_view();
}

std::string_view probable_changes(const BusFrameReader::Message& message) {
    const std::string_view body = message.body;
    size_t head = message.kind == BusKind::merge ? 9 : 8;
    unsigned flags = head == 9 && body.size() > head ? static_cast<uint8_t>(body[8]) & kMergeFlags : 0;
    for (; flags != 0; flags &= flags - 1) head += 4 + word_at(body, head).size();
    return body.size() > head ? body.substr(head) : std::string_view();
}

std::string_view probable_key(const BusFrameReader::Message& message) {
    const std::string_view body = message.body;
    switch (message.kind) {
        case BusKind::merge:
        case BusKind::patch: {
            std::string_view changes = probable_changes(message);
            const auto first = next_change(changes);
            return first ? first->key : std::string_view();
        }
        case BusKind::read:
            return word_at(body, 13);
        case BusKind::used:
            return body;
        case BusKind::forward:
            return word_at(body, kForwardHead + 8 + 4 + word_at(body, kForwardHead + 8).size());
        default:
            return {};
    }
}

void append_change(std::string& changes, std::string_view key, std::string_view cell) {
    const size_t at = append_key_and_cell(changes, key, cell);
    // In a delta this bit is kDeltaInSplit, without which a replica would compute another cell.
    if (has_own_flag(cell) && !is_delta(cell))
        changes[at] = static_cast<char>(static_cast<uint8_t>(cell[0]) & ~kCellOwn);
}

bool has_deltas(std::string_view changes) {
    while (const auto change = next_change(changes))
        if (is_delta(change->cell)) return true;
    return false;
}

bool has_edits(std::string_view changes) {
    while (const auto change = next_change(changes))
        if (is_edit(change->cell)) return true;
    return false;
}

void append_patched_change(std::string& changes, std::string_view key, std::string_view patch) {
    (void)append_key_and_cell(changes, key, patch);
}

void append_message(std::string& frame, const ConsensusMessage& message) {
    append_fields(frame, BusKind::consensus, message.bytes, message.group);
}

std::optional<ConsensusMessage> decode_consensus(std::string_view body) {
    if (body.size() < sizeof(uint16_t)) return std::nullopt;
    return ConsensusMessage{load_le<uint16_t>(body.data()), body.substr(sizeof(uint16_t))};
}

}  // namespace torc
