// One end of a stream of frames that passes through a relay. The relay keeps no state and may lose messages,
// so the ends count bytes: a gap breaks the tunnel, and nothing is sent twice. A window keeps a slow receiver
// from filling the relay's queues.
//
// Thread rule: the loop's.
#pragma once

#include <deque>
#include <functional>
#include <string>
#include <string_view>

#include "bus/bus.h"
#include "bus/relay_message.h"

namespace torc {

class Tunnel {
  public:
    static constexpr size_t kPieceBytes = size_t{256} << 10;
    static constexpr size_t kWindowBytes = size_t{4} << 20;

    /// `carrier` is the direct link to the relay, and outlives the tunnel. `greeting` is the peer's `open` or
    /// `accept`.
    Tunnel(BusLink& carrier, const RelayMessage& greeting)
        : carrier_(carrier), head_(greeting.reply(RelayMessage::Kind::status)) {}

    void send(std::string_view frame);
    /// Sends a message without a payload.
    void signal(RelayMessage::Kind kind) { transmit(kind, {}); }
    /// Takes a piece or a status, and calls `deliver` if a frame is complete. Returns false if bytes were
    /// lost or the message is invalid.
    bool receive(const RelayMessage& message, const std::function<void(std::string_view)>& deliver);
    /// Sends `move` on the direct link, followed by all frames that aren't completely sent.
    void move_output_to(BusLink& direct);

    NodeId relay() const { return carrier_.peer(); }
    /// The bytes that wait for room in the window.
    size_t queued_bytes() const { return queued_bytes_; }
    uint64_t received_bytes() const { return head_.received_bytes; }

  private:
    void fill_window();
    void transmit(RelayMessage::Kind kind, std::string_view payload);

    BusLink& carrier_;
    RelayMessage head_;  // the addresses and byte counts of the next message
    std::deque<std::string> queue_;
    size_t queued_bytes_ = 0;
    size_t front_sent_bytes_ = 0;
    uint64_t acknowledged_bytes_ = 0;  // by the peer
    uint64_t reported_bytes_ = 0;      // to the peer
    std::string partial_frame_;
};

}  // namespace torc
