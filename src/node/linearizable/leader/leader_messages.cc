#include "node/linearizable/leader/leader_messages.h"

#include "base/bytes/byte_reader.h"
#include "bus/bus_message.h"
#include "bus/packed_words.h"

namespace torc {
namespace {

enum HeadFlag : uint8_t { kHeadConfirmed = 1, kHeadVoid = 2 };
constexpr unsigned kHeadTraceShift = 3;  // the five highest bits are the TraceFlags
enum BodyFlag : uint8_t {
    kBodyResp3 = 1,
    kBodyWrites = 2,
    kBodyTransaction = 4,
    kBodyMustWatch = 8,
    kBodyLocal = 16,
    kBodyHasEntry = 32,
    kBodyHasUser = 64,
};

constexpr uint8_t flag_if(bool condition, uint8_t flag) {
    return condition ? flag : 0;
}

template <class... Fields>
void append_request_fields(std::string& frame, RequestType type, uint64_t attempt, std::string_view rest,
                           Fields... fields) {
    append_fields(frame, BusKind::leader_request, rest, static_cast<uint8_t>(type), attempt, fields...);
}

template <class Integer>
void put_integer(Buffer& to, Integer value) {
    store_le(to.prepare(sizeof value), value);
    to.commit(sizeof value);
}

void put_word(Buffer& to, std::string_view word) {
    put_integer(to, static_cast<uint32_t>(word.size()));
    to.append(word);
}

void put_options(Buffer& to, const CommandOptions& options) {
    put_integer<uint8_t>(to, flag_if(options.is_resp3, kBodyResp3) | flag_if(options.writes, kBodyWrites) |
                                 flag_if(options.is_transaction, kBodyTransaction) |
                                 flag_if(options.must_watch, kBodyMustWatch) |
                                 flag_if(options.is_local, kBodyLocal) |
                                 flag_if(options.awaited_entry.has_value(), kBodyHasEntry) |
                                 flag_if(options.user.has_value(), kBodyHasUser));
    put_integer<uint8_t>(to, options.db);
    if (options.awaited_entry) put_integer(to, *options.awaited_entry);
    if (options.user) put_word(to, *options.user);
}

AttemptBegin take_begin(ByteReader& in) {
    AttemptBegin begin;
    begin.stream.actor = in.fixed<uint64_t>();
    begin.stream.serial = in.fixed<uint64_t>();
    begin.link = in.fixed<uint64_t>();
    begin.group = in.fixed<GroupId>();
    begin.term.epoch = in.fixed<uint64_t>();
    begin.term.round = in.fixed<uint64_t>();
    begin.term.node = in.fixed<NodeId>();
    begin.lookup_end = in.fixed<uint64_t>();
    begin.since = in.fixed<uint64_t>();
    if (!in.at_end()) begin.client = in.fixed<uint64_t>();
    if (begin.group >= kGroups || begin.term.node == 0) in.fail();
    return begin;
}

CommandHead take_head(ByteReader& in) {
    CommandHead head;
    head.number = in.fixed<uint64_t>();
    head.received = in.fixed<uint64_t>();
    head.waited_ms = in.fixed<uint32_t>();
    const auto flags = in.fixed<uint8_t>();
    head.is_confirmed = (flags & kHeadConfirmed) != 0;
    head.is_void = (flags & kHeadVoid) != 0;
    head.trace_flags = flags >> kHeadTraceShift;
    return head;
}

}  // namespace

void append_body(Buffer& to, const CommandOptions& options, Args words) {
    put_options(to, options);
    put_integer(to, static_cast<uint32_t>(words.size()));
    for (const std::string_view word : words) put_word(to, word);
}

void append_body(Buffer& to, const CommandOptions& options, const PackedCommands& commands) {
    put_options(to, options);
    to.append(commands.bytes());
}

bool decode_body(std::string_view body, CommandBody& into) {
    ByteReader in(body);
    CommandOptions& options = into.options = {};
    const auto flags = in.fixed<uint8_t>();
    options.db = in.fixed<uint8_t>();
    options.is_resp3 = (flags & kBodyResp3) != 0;
    options.writes = (flags & kBodyWrites) != 0;
    options.is_transaction = (flags & kBodyTransaction) != 0;
    options.must_watch = (flags & kBodyMustWatch) != 0;
    options.is_local = (flags & kBodyLocal) != 0;
    if ((flags & kBodyHasEntry) != 0) options.awaited_entry = in.fixed<uint64_t>();
    if ((flags & kBodyHasUser) != 0) options.user = take_word(in);
    size_t count = 0;
    for (; !in.at_end(); ++count) {
        if (count == into.commands.size()) into.commands.emplace_back();
        take_words(in, into.commands[count]);
    }
    into.commands.resize(count);
    return in.ok() && (options.is_transaction || count == 1);
}

void append_begin(std::string& frame, uint64_t attempt, const AttemptBegin& begin) {
    std::string client;
    if (begin.client != 0) append_le(client, begin.client);
    append_request_fields(frame, RequestType::begin, attempt, client, begin.stream.actor, begin.stream.serial,
                          begin.link, begin.group, begin.term.epoch, begin.term.round, begin.term.node,
                          begin.lookup_end, begin.since);
}

void append_command(std::string& frame, uint64_t attempt, const CommandHead& head, std::string_view body) {
    const uint8_t flags = flag_if(head.is_confirmed, kHeadConfirmed) | flag_if(head.is_void, kHeadVoid) |
                          static_cast<uint8_t>(head.trace_flags << kHeadTraceShift);
    append_request_fields(frame, RequestType::command, attempt, body, head.number, head.received,
                          head.waited_ms, flags);
}

void append_received(std::string& frame, uint64_t attempt, uint64_t below) {
    append_request_fields(frame, RequestType::received, attempt, {}, below);
}

void append_request(std::string& frame, uint64_t attempt, RequestType type) {
    append_request_fields(frame, type, attempt, {});
}

std::optional<LeaderRequest> decode_leader_request(std::string_view message) {
    ByteReader in(message);
    LeaderRequest request;
    request.type = static_cast<RequestType>(in.fixed<uint8_t>());
    request.attempt = in.fixed<uint64_t>();
    if (request.type == RequestType::command) {
        request.head = take_head(in);
        request.body = in.bytes(in.left());
    } else if (request.type == RequestType::begin) {
        request.begin = take_begin(in);
    } else if (request.type == RequestType::received) {
        request.head.received = in.fixed<uint64_t>();
    } else if (request.type < RequestType::begin || request.type > RequestType::cancel) {
        in.fail();
    }
    return in.ok() && in.at_end() ? std::optional(request) : std::nullopt;
}

std::string_view probable_key_of_request(std::string_view message) {
    const std::optional<LeaderRequest> request = decode_leader_request(message);
    ByteReader in(request ? request->body : std::string_view());
    if ((in.fixed<uint8_t>() & (kBodyTransaction | kBodyHasEntry | kBodyHasUser)) != 0) return {};
    (void)in.bytes(sizeof(uint8_t) + sizeof(uint32_t));  // the database, and the number of words
    (void)take_word(in);
    return take_word(in);
}

void append_message(std::string& frame, const LeaderReply& reply) {
    append_fields(frame, BusKind::leader_reply, reply.bytes, static_cast<uint8_t>(reply.type), reply.attempt,
                  reply.number, reply.committed);
}

std::optional<LeaderReply> decode_leader_reply(std::string_view message) {
    ByteReader in(message);
    LeaderReply reply;
    reply.type = static_cast<ReplyType>(in.fixed<uint8_t>());
    reply.attempt = in.fixed<uint64_t>();
    reply.number = in.fixed<uint64_t>();
    reply.committed = in.fixed<uint64_t>();
    reply.bytes = in.bytes(in.left());
    const bool is_known = reply.type >= ReplyType::done && reply.type <= ReplyType::trace;
    return in.ok() && is_known ? std::optional(reply) : std::nullopt;
}

}  // namespace torc
