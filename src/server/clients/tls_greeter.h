// Runs the handshakes of the TLS port on a thread of its own, "torc-tls". A handshake takes as long as
// hundreds of commands, and must delay neither commands nor new connections.
//
// A silent peer costs a socket and little memory, and is closed after kTimeout. Handshakes count as clients.
// At the limit the oldest is closed, since real clients finish in a few round trips.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <string>
#include <thread>

#include "base/io/owned_fd.h"
#include "base/io/repeated_warning.h"
#include "commands/client_state.h"
#include "server/io/asio.h"
#include "tls/tls_channel.h"

namespace torc {

class TlsGreeter {
  public:
    static constexpr std::chrono::seconds kTimeout{10};
    /// A handshake may take this many bytes, which is enough for a long certificate chain.
    static constexpr size_t kMaxBytes = 128 << 10;

    struct Place {
        /// Returns the context for the next handshake.
        std::function<std::shared_ptr<const TlsContext>()> context;
        /// Returns how many handshakes may run now.
        std::function<int64_t()> room;
        /// Receives each established connection, on the handshake thread.
        std::function<void(int fd, std::unique_ptr<ClientState>, std::unique_ptr<TlsChannel>)> welcome;
        /// Is called for each connection that is closed at the limit.
        std::function<void()> turned_away;
    };

    explicit TlsGreeter(Place place);
    ~TlsGreeter();
    TlsGreeter(const TlsGreeter&) = delete;
    TlsGreeter& operator=(const TlsGreeter&) = delete;

    /// Any thread. Takes over the socket.
    void greet(int fd, std::unique_ptr<ClientState> client);
    /// Closes all unfinished handshakes. Any thread but the handshake thread may call it.
    void stop();

  private:
    class Greeting;
    using Greetings = std::list<std::shared_ptr<Greeting>>;

    void take(int fd, std::unique_ptr<ClientState> client);
    void make_room(int64_t room);
    void on_timer();
    void say_failed(const std::string& address, const std::string& why);

    const Place place_;
    asio::io_context context_{1};
    asio::executor_work_guard<IoExecutor> work_;
    LoopTimer timer_;
    Greetings greetings_;  // the oldest first
    RepeatedWarning trouble_;
    std::thread thread_;
};

}  // namespace torc
