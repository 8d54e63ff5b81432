// Shakes hands with those who come by the TLS port, on a thread of its own, "torc-tls": one handshake takes
// as long as hundreds of commands, and none of them shall wait for it, nor those who are still to be
// accepted.
//
// Who says nothing costs a socket and little memory, and goes after kPatience. Handshakes count as clients
// do: when there's no room for one more, the one goes that has been at it for the longest, for real clients
// are through in a few round trips.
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
    static constexpr std::chrono::seconds kPatience{10};
    /// More before the end of the handshake is no handshake: enough for a long chain of certificates.
    static constexpr size_t kMaxBytes = 128 << 10;

    struct Place {
        /// What to use for the next one.
        std::function<std::shared_ptr<const TlsContext>()> context;
        /// How many may be at it now.
        std::function<int64_t()> room;
        /// Takes who is through, on this thread.
        std::function<void(int fd, std::unique_ptr<ClientState>, std::unique_ptr<TlsChannel>)> welcome;
        /// Told of each that was turned away for want of room.
        std::function<void()> turned_away;
    };

    explicit TlsGreeter(Place place);
    ~TlsGreeter();
    TlsGreeter(const TlsGreeter&) = delete;
    TlsGreeter& operator=(const TlsGreeter&) = delete;

    /// Any thread. Takes over the socket.
    void greet(int fd, std::unique_ptr<ClientState> client);
    /// Any thread but its own: drops all that are at it.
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
