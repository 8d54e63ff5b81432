// A link as a BusUser sees it. Its frames take a direct link, or a tunnel until they *move* to a direct link.
// On either route, a large frame travels in pieces.
//
// A move loses and reorders nothing. Each end sends `move` on the direct link, with the number of bytes that
// it has put into the tunnel. The other end holds back the direct link's frames until it has all those bytes.
//
// Thread rule: the loop's.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "bus/bus.h"
#include "bus/piece_stream.h"
#include "bus/relay_message.h"

namespace torc {

/// One end of a stream of frames that passes through a relay. The relay keeps no state and may lose messages,
/// so the ends count bytes: a gap breaks the tunnel, and nothing is sent twice. A window keeps a slow
/// receiver from filling the relay's queues.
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

class RoutedLink final : public BusLink {
  public:
    RoutedLink(BusUser& user, BusLink& direct, size_t piece_bytes);
    /// A link through a Tunnel. After `on_reset` the owner must take the link down, but not from within that
    /// call.
    RoutedLink(BusUser& user, BusLink& carrier, const RelayMessage& greeting, size_t piece_bytes,
               std::function<void()> on_reset);
    RoutedLink(const RoutedLink&) = delete;
    RoutedLink& operator=(const RoutedLink&) = delete;

    // ---- BusLink
    NodeId peer() const override { return peer_; }
    bool dialled() const override { return is_dialled_; }
    BusLane lane() const override { return lane_; }
    uint16_t version() const override { return version_; }
    std::string peer_host() const override { return direct_ != nullptr ? direct_->peer_host() : ""; }
    std::string own_host() const override { return direct_ != nullptr ? direct_->own_host() : ""; }
    void send(std::string_view payload) override;
    void send_and_clear(std::string& payload) override;
    size_t queued_bytes() const override { return route_queued_bytes() + pieces_.queued_bytes(); }
    size_t backlog_bytes() const override { return route_queued_bytes() + pieces_.backlog_bytes(); }
    TransferCounts transfers() const override { return pieces_.transfers(); }
    void reset() override;

    // ---- for LinkRouter
    void on_direct_frame(std::string_view frame);
    /// Takes a piece, a status or a close.
    void on_tunnel_message(const RelayMessage& message);
    /// Does nothing if a move has begun already.
    void begin_move(BusLink& direct);
    void on_move(BusLink& direct, const RelayMessage& message);
    /// Every 100 ms while there is a tunnel. If the route is confirmed, a silent peer is taken to be busy.
    void on_tick(bool is_route_confirmed);

    /// 0 if the link has no tunnel.
    NodeId relay() const { return tunnel_ != nullptr ? tunnel_->relay() : 0; }
    /// The id stays after a move, because late messages of the tunnel must not be answered with `close`.
    std::optional<uint64_t> tunnel_id() const { return tunnel_id_; }
    bool sends_directly() const { return direct_ != nullptr; }
    bool is_reset() const { return is_reset_; }

  private:
    bool has_pieces() const;
    void transmit(std::string_view frame);
    size_t route_queued_bytes() const;
    void deliver(std::string_view frame);
    void finish_move_if_drained();

    BusUser& user_;
    const NodeId peer_;
    const bool is_dialled_;
    const BusLane lane_;
    const uint16_t version_;
    const std::optional<uint64_t> tunnel_id_;
    const std::function<void()> on_reset_;
    PieceStream pieces_;
    BusLink* direct_ = nullptr;  // during a move, the link has both
    std::unique_ptr<Tunnel> tunnel_;
    std::optional<uint64_t> final_bytes_;  // of the tunnel, from the peer's `move`
    std::vector<std::string> held_frames_;
    unsigned silent_ticks_ = 0, move_ticks_ = 0;
    bool is_reset_ = false;
};

}  // namespace torc
