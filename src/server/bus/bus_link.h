// One TCP connection to a peer, after its handshake: whole frames in and out.
//
//   sending   send() adds the frame to one buffer; the end of the loop's turn writes the whole of it at once.
//             What the socket doesn't take goes when it is writable again. A peer that doesn't read gets its
//             link reset when kMaxQueued bytes wait for it: a quorum goes on with others, and memory is
//             bounded.
//   reading   as a session does: one read at a time, the next at the end of the turn; every
//             frame that is whole is handed on.
//   TLS       the channel opens what was read, and seals what is sent a piece at a time.
//   ending    a link breaks at once and is announced as down by a handler of its own, since whoever reset it
//             may be in the midst of something; the object lives until then, and until a read that a slow
//             script has held back is done.
//
// Thread rule: the loop's.
#pragma once

#include <cstdint>
#include <string>

#include "base/buffer.h"
#include "cluster/wire/bus_hello.h"
#include "bus/bus.h"
#include "server/bus/bus_greeting.h"
#include "server/io/poller.h"

namespace torc {

class BusLinks;

class TcpBusLink final : public BusLink, private SocketUser {
  public:
    static constexpr size_t kMaxQueued = 128u << 20;

    TcpBusLink(BusLinks& links, BusConnection connection);
    /// Hands on what came behind the handshake, and reads on.
    void start();

    NodeId peer() const override { return peer_; }
    bool dialled() const override { return dialled_; }
    BusLane lane() const override { return lane_; }
    uint16_t version() const override { return version_; }
    std::string peer_host() const override { return peer_host_; }
    std::string own_host() const override { return own_host_; }
    void send(std::string_view payload) override;
    size_t queued_bytes() const override { return output_.size(); }
    void reset() override { break_off("reset by this node"); }

    const std::string& address() const { return address_; }
    bool broken() const { return broken_; }
    /// Why it broke.
    const std::string& reason() const { return reason_; }
    void break_off(std::string reason);
    /// Call it every 100 ms. It breaks a data link whose packets get lost while the control link works.
    void check_for_stall(bool is_peer_silent);

    // ---- for BusLinks, at the end of a turn
    void flush();
    void read_on();
    /// True when no handler will come back to this object.
    bool at_rest() const { return !is_read_held_; }

  private:
    // ---- SocketUser
    void on_read(ssize_t result) override;
    void on_readable() override {}
    void on_writable() override;
    std::string_view bytes_to_send() override { return to_send().view(); }
    void on_sent(ssize_t result, size_t offered) override;

    bool take(size_t bytes);
    void hand_on_frames();
    Buffer& to_send();

    BusLinks& links_;
    PolledSocket socket_;
    const std::unique_ptr<TlsChannel> tls_;  // null: a plain link
    const NodeId peer_;
    const BusLane lane_;
    const bool dialled_;
    const uint16_t version_;
    const std::string address_;
    std::string peer_host_, own_host_;
    Buffer input_, output_;
    unsigned stalled_ticks_ = 0;
    bool reading_ = false;
    bool is_busy_ = false;  // the last read brought much
    bool is_read_held_ = false;
    bool awaiting_writable_ = false;
    bool flush_wanted_ = false;
    bool broken_ = false;
    std::string reason_;
};

}  // namespace torc
