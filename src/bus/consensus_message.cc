// The codec of ConsensusMessage (bus_message.h).
#include "base/bytes/byte_writer.h"
#include "bus/bus_message.h"

namespace torc {

void append_message(std::string& frame, const ConsensusMessage& message) {
    const size_t body_bytes = sizeof message.group + message.bytes.size();
    ByteWriter to(frame, kMessageHead + body_bytes);
    to.fixed(static_cast<uint8_t>(BusKind::consensus));
    to.fixed(static_cast<uint32_t>(body_bytes));
    to.fixed(message.group);
    to.bytes(message.bytes);
}

std::optional<ConsensusMessage> decode_consensus(std::string_view body) {
    if (body.size() < sizeof(uint16_t)) return std::nullopt;
    return ConsensusMessage{load_le<uint16_t>(body.data()), body.substr(sizeof(uint16_t))};
}

}  // namespace torc
