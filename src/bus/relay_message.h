// The frames with which two nodes talk through a third (docs/internals/bus-protocol.md, "Relay frames").
// They travel on links of any lane, between the frames of the links' users.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "cluster/wire/bus_hello.h"
#include "cluster/wire/node_id.h"

namespace torc {

struct RelayMessage {
    enum class Kind : uint8_t {
        ping = 1,
        pong = 2,
        open = 3,
        accept = 4,
        piece = 5,       // a part of a user's frame
        last_piece = 6,  // the rest of a user's frame, usually all of it
        status = 7,
        close = 8,
        move = 9,  // sent on a direct link, which continues the tunnel
    };

    Kind kind = Kind::ping;
    NodeId from = 0, to = 0;
    BusLane lane = kControlLane;
    bool is_from_dialler = false;
    uint16_t version = kBusVersionMax;  // the sender's highest
    uint64_t id = 0;                    // of the tunnel or the ping
    /// The payload bytes that the sender has sent through the tunnel before this message, and has received.
    uint64_t sent_bytes = 0, received_bytes = 0;
    std::string_view payload = {};

    bool is_probe() const { return kind == Kind::ping || kind == Kind::pong; }
    RelayMessage reply(Kind reply_kind) const {
        return {.kind = reply_kind,
                .from = to,
                .to = from,
                .lane = lane,
                .is_from_dialler = !is_from_dialler,
                .id = id};
    }
};

/// A control frame has its protocol number in this place, and a data frame has its random cluster id.
inline constexpr std::string_view kRelayMarker = "\xff\xff\xff\xff\xff\xff\xff\xff";

inline bool is_relay_frame(std::string_view frame) {
    return frame.starts_with(kRelayMarker);
}

std::string encode_relay(const RelayMessage& message);
/// Returns nothing if the frame is malformed. The payload points into the frame.
std::optional<RelayMessage> decode_relay(std::string_view frame);

}  // namespace torc
