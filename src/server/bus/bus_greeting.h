// One connection on its way to becoming a bus link: name resolution and connecting when we dial, then the
// handshake of cluster/wire/bus_handshake.h. Connecting and the handshake have deadlines and take few bytes,
// for the other end may be anybody. The lookup of a name takes as long as the system's resolver allows.
//
// Thread rule: the loop's.
#pragma once

#include <chrono>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/buffer.h"
#include "base/io/owned_fd.h"
#include "bus/bus.h"
#include "cluster/wire/bus_handshake.h"
#include "server/bus/bus_loop.h"
#include "server/io/asio.h"
#include "tls/tls_channel.h"

namespace torc {

class NameLookup;

/// A connection after its handshake. May go to another loop's thread.
struct BusConnection {
    OwnedFd fd;                       // non-blocking
    std::unique_ptr<TlsChannel> tls;  // null: a plain link
    NodeId peer = 0;
    BusLane lane = kControlLane;
    bool dialled = false;
    uint16_t version = 0;
    Buffer input;         // what was read behind the handshake
    int64_t read_ns = 0;  // monotonic: when
    std::string address;  // of the other end, for the log
};

class BusGreeting : public std::enable_shared_from_this<BusGreeting> {
  public:
    static constexpr std::chrono::milliseconds kConnectTime{1000};
    static constexpr std::chrono::milliseconds kHandshakeTime{2000};
    /// More before the end of the handshake is no handshake.
    static constexpr size_t kMaxBytes = 4096;
    /// The same of the TLS handshake before it, which has certificates.
    static constexpr size_t kMaxTlsBytes = 64 << 10;

    struct Outcome {
        std::optional<BusConnection> connection;
        std::string failure;  // when there is none: why
        BusRefusal refusal = BusRefusal::none;
        NodeId stranger = 0;  // a node of another cluster that answered instead of the expected one
        bool is_port_closed = false;  // the machine has refused the connection
    };
    /// Called once, from a handler, inside a turn; not after cancel().
    using Done = std::function<void(Outcome)>;

    /// Somebody called: `fd` is connected and non-blocking.
    static std::shared_ptr<BusGreeting> answer(BusLoop& loop, OwnedFd fd, std::string address,
                                               BusIdentitySource identity, Done done);
    /// `expected`: who should answer; 0: anybody.
    static std::shared_ptr<BusGreeting> call(BusLoop& loop, const Endpoint& bus, NodeId expected,
                                             BusLane lane, BusIdentitySource identity, Done done);
    void cancel();

    BusGreeting(BusLoop& loop, BusRole role, std::string address, BusIdentitySource identity, BusLane lane,
                NodeId expected, Done done);

  private:
    using Tcp = asio::ip::tcp;

    void resolve(const Endpoint& bus);
    void on_resolved(const NameLookup& lookup);
    void connect();
    void shake_hands();
    void step_tls();
    void step();
    void read();
    void on_read(const IoError& error, size_t bytes);
    bool send_output();
    bool send(Buffer& bytes);
    /// `failure`: a literal.
    void expire_after(std::chrono::milliseconds time, std::string_view failure);
    void succeed();
    void fail(std::string failure, BusRefusal refusal = BusRefusal::none);
    void finish(Outcome outcome);

    BusLoop& loop_;
    const BusRole role_;
    const std::string address_;
    const BusIdentitySource identity_;
    const BusLane lane_;
    const NodeId expected_;
    Done done_;  // null: ended
    StreamSocket socket_;
    Descriptor lookup_done_;
    std::deque<Tcp::endpoint> addresses_;  // still to be tried
    LoopTimer deadline_;
    std::unique_ptr<TlsChannel> tls_;  // null: a plain link
    std::optional<BusHandshake> handshake_;
    Buffer input_, output_;
    size_t bytes_read_ = 0;
    int64_t read_ns_ = 0;
};

}  // namespace torc
