// A connection to another server, for a thread of its own: it waits for bytes, but no longer than it's
// told, and not when it's wanted elsewhere.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "base/io/owned_fd.h"
#include "base/result.h"
#include "tls/tls_channel.h"

namespace torc {

/// Ends another thread's wait.
class Alarm {
  public:
    Alarm();
    /// Any thread.
    void ring();
    /// Until it rings, or the time is over. What rang before counts, once.
    void wait(std::chrono::milliseconds longest);
    int fd() const { return fd_.get(); }

  private:
    OwnedFd fd_;
};

class SourceSocket {
  public:
    using Time = std::chrono::milliseconds;

    /// Takes a connected socket, without TLS.
    SourceSocket(OwnedFd fd, Alarm& alarm) : fd_(std::move(fd)), alarm_(&alarm) {}
    /// Tries all addresses of a name. refused: the alarm has rung, too. `tls`: null: plain.
    static Result<SourceSocket> connect(const std::string& host, int port, Time longest, Alarm& alarm,
                                        const std::shared_ptr<const TlsContext>& tls);

    /// How many bytes came; 0: none in this time, or the alarm has rung. io: the connection is gone.
    Result<size_t> read(std::span<char> into, Time longest);
    /// Fails if the socket has no room for `longest`, or has none and the alarm has rung.
    Result<void> write(std::string_view bytes, Time longest = kUsualWriteWait);

  private:
    static constexpr Time kUsualWriteWait{10'000};

    Result<void> shake_hands(Time longest);
    Result<size_t> read_socket(std::span<char> into, Time longest);
    Result<void> write_socket(std::string_view bytes, Time longest);
    Result<void> send_sealed(Time longest = kUsualWriteWait);

    OwnedFd fd_;
    Alarm* alarm_;
    std::unique_ptr<TlsChannel> tls_;  // null: plain
    Buffer opened_;
};

}  // namespace torc
