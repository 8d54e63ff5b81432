#include "node/linearizable/state_transfer/transfer_messages.h"

#include "base/bytes/byte_reader.h"
#include "bus/bus_message.h"

namespace torc {
namespace {

enum class TransferBody : uint8_t { request = 0, answer = 1, refusal = 2 };

}  // namespace

void append_message(std::string& frame, const TransferRequest& request) {
    append_fields(frame, BusKind::transfer, request.question, static_cast<uint8_t>(TransferBody::request),
                  request.channel, request.sequence, request.offset, request.group, request.term.epoch,
                  request.term.round, request.term.node);
}

void append_message(std::string& frame, const TransferReply& reply) {
    const TransferBody kind = reply.is_refused ? TransferBody::refusal : TransferBody::answer;
    append_fields(frame, BusKind::transfer, reply.piece, static_cast<uint8_t>(kind), reply.channel,
                  reply.sequence, reply.offset, reply.leader.last, reply.leader.time_ms,
                  reply.leader.lacks_majority, reply.answer_bytes, reply.answer_checksum);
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
