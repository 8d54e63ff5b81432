#include "node/linearizable/state_transfer/transfer_messages.h"

#include "base/bytes/byte_reader.h"
#include "base/bytes/coding.h"
#include "bus/bus_message.h"

namespace torc {
namespace {

enum class TransferBody : uint8_t { request = 0, answer = 1, refusal = 2 };

std::string begin_transfer_body(TransferBody kind, uint64_t channel, uint64_t sequence, uint64_t offset) {
    std::string fields(1, static_cast<char>(kind));
    for (const uint64_t field : {channel, sequence, offset}) append_le(fields, field);
    return fields;
}

void append_transfer_body(std::string& frame, std::string_view fields, std::string_view rest) {
    append_le(frame, static_cast<uint8_t>(BusKind::transfer));
    append_le(frame, static_cast<uint32_t>(fields.size() + rest.size()));
    frame.append(fields).append(rest);
}

}  // namespace

void append_message(std::string& frame, const TransferRequest& request) {
    std::string fields =
        begin_transfer_body(TransferBody::request, request.channel, request.sequence, request.offset);
    append_le(fields, request.group);
    for (const uint64_t field : {request.term.epoch, request.term.round, request.term.node})
        append_le(fields, field);
    append_transfer_body(frame, fields, request.question);
}

void append_message(std::string& frame, const TransferReply& reply) {
    std::string fields = begin_transfer_body(reply.is_refused ? TransferBody::refusal : TransferBody::answer,
                                             reply.channel, reply.sequence, reply.offset);
    append_le(fields, reply.leader.last);
    append_le(fields, reply.leader.time_ms);
    append_le<uint8_t>(fields, reply.leader.lacks_majority ? 1 : 0);
    append_le(fields, reply.answer_bytes);
    append_le(fields, reply.answer_checksum);
    append_transfer_body(frame, fields, reply.piece);
}

std::optional<std::variant<TransferRequest, TransferReply>> decode_transfer_body(std::string_view body) {
    ByteReader from(body);
    const auto kind = static_cast<TransferBody>(from.fixed<uint8_t>());
    const auto channel = from.fixed<uint64_t>();
    const auto sequence = from.fixed<uint64_t>();
    const auto offset = from.fixed<uint64_t>();
    if (kind == TransferBody::request) {
        TransferRequest request{channel, sequence, offset, from.fixed<GroupId>(), {}};
        request.term.epoch = from.fixed<uint64_t>();
        request.term.round = from.fixed<uint64_t>();
        request.term.node = from.fixed<uint64_t>();
        request.question = from.bytes(from.left());
        if (!from.ok() || request.group >= kGroups || request.question.empty() != (offset != 0))
            return std::nullopt;
        return request;
    }
    TransferReply reply{channel, sequence, kind == TransferBody::refusal};
    reply.leader.last = from.fixed<uint64_t>();
    reply.leader.time_ms = from.fixed<int64_t>();
    reply.leader.lacks_majority = from.fixed<uint8_t>() != 0;
    reply.answer_bytes = from.fixed<uint64_t>();
    reply.answer_checksum = from.fixed<uint32_t>();
    reply.offset = offset;
    reply.piece = from.bytes(from.left());
    if (!from.ok() || kind > TransferBody::refusal || offset > reply.answer_bytes ||
        reply.piece.size() > reply.answer_bytes - offset)
        return std::nullopt;
    return reply;
}

}  // namespace torc
