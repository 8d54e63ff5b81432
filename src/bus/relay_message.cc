#include "bus/relay_message.h"

#include "cluster/wire/wire.h"

namespace torc {

std::string encode_relay(const RelayMessage& message) {
    WireWriter out;
    out.raw(kRelayMarker);
    out.u8(static_cast<uint8_t>(message.kind));
    out.u64(message.from);
    out.u64(message.to);
    out.u16(message.lane);
    out.u8(message.is_from_dialler ? 1 : 0);
    out.u16(message.version);
    out.u64(message.id);
    out.varint(message.sent_bytes);
    out.varint(message.received_bytes);
    out.string(message.payload);
    return out.take();
}

std::optional<RelayMessage> decode_relay(std::string_view frame) {
    using Kind = RelayMessage::Kind;
    if (!is_relay_frame(frame)) return std::nullopt;
    WireReader in(frame.substr(kRelayMarker.size()));
    RelayMessage message;
    message.kind = static_cast<Kind>(in.u8());
    message.from = in.u64();
    message.to = in.u64();
    message.lane = in.u16();
    message.is_from_dialler = in.u8() != 0;
    message.version = in.u16();
    message.id = in.u64();
    message.sent_bytes = in.varint();
    message.received_bytes = in.varint();
    message.payload = in.string(frame.size());
    const bool is_piece = message.kind == Kind::piece || message.kind == Kind::last_piece;
    if (!in.finished() || message.kind < Kind::ping || message.kind > Kind::move ||
        message.version < bus_since::kRelays || is_piece == message.payload.empty())
        return std::nullopt;
    return message;
}

}  // namespace torc
