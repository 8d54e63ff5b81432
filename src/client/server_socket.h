// A connection to a server, with or without TLS, for a thread that may block. A wait ends at its timeout,
// when an Alarm rings, or when a callback says so. A connection that is lost or has timed out is
// ErrorKind::io.
//
// Thread rule: one thread at a time, except for Alarm::ring() and ServerSocket::shut_down().
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "base/io/owned_fd.h"
#include "base/result.h"
#include "tls/tls_channel.h"

namespace torc {

/// Interrupts another thread's waits.
class Alarm {
  public:
    Alarm();
    void ring();
    /// Returns when the alarm has rung, even before this call, or at the timeout. It resets the alarm.
    void wait(std::chrono::milliseconds timeout);
    int fd() const { return fd_.get(); }

  private:
    OwnedFd fd_;
};

class ServerSocket {
  public:
    using Time = std::chrono::milliseconds;
    static constexpr Time kNoTimeout = Time::max();

    struct ConnectOptions {
        std::shared_ptr<const TlsContext> tls;  // null for plain TCP
        Time timeout;                           // for each address, and for each step of the TLS handshake
        const Alarm* alarm;                     // as for set_alarm(), or null
    };

    /// Takes a connected socket, without TLS.
    explicit ServerSocket(OwnedFd fd) : fd_(std::move(fd)) {}
    /// Tries all addresses of the host. The alarm also ends the lookup of its name, but the timeout doesn't.
    /// The error doesn't name the host.
    static Result<ServerSocket> connect(const std::string& host, const std::string& port,
                                        const ConnectOptions& options);
    ServerSocket(ServerSocket&&) = default;
    ServerSocket& operator=(ServerSocket&&) = default;
    ~ServerSocket();

    /// Limits how long read() and write() wait without any progress. A new socket has no timeout.
    void set_timeout(Time timeout) { timeout_ = timeout; }
    /// The function is called after each second of such a wait, with its length so far. False ends the wait.
    void wait_while(std::function<bool(Time)> keeps_waiting) { keeps_waiting_ = std::move(keeps_waiting); }
    /// The alarm must outlive this object, which never resets it.
    void set_alarm(const Alarm& alarm) { alarm_ = &alarm; }
    void clear_alarm() { alarm_ = nullptr; }
    /// True once a wait has been ended in any of the three ways.
    bool has_timed_out() const { return has_timed_out_; }

    /// Reads at least one byte.
    Result<size_t> read(std::span<char> into);
    /// Waits for at most `max_wait`, and returns 0 if nothing has arrived. The alarm or a signal ends the
    /// wait.
    Result<size_t> try_read(std::span<char> into, Time max_wait);
    Result<void> write(std::string_view bytes);
    /// Makes the current call and all later ones fail.
    void shut_down() const;

  private:
    enum class Polled : uint8_t { ready, alarm, signal, timeout };

    Polled poll(short events, Time max_wait) const;
    bool wait_for(short events);
    int finish_connecting();
    Result<void> shake_hands();
    Result<size_t> read_available(std::span<char> into);
    Result<size_t> receive(std::span<char> into);
    Result<size_t> receive_encrypted();
    Result<void> send(std::string_view bytes);
    Result<void> send_encrypted();

    OwnedFd fd_;
    const Alarm* alarm_ = nullptr;
    Time timeout_ = kNoTimeout;
    std::function<bool(Time)> keeps_waiting_;
    bool has_timed_out_ = false;
    std::unique_ptr<TlsChannel> tls_;  // null for plain TCP
    Buffer decrypted_;
};

struct ServerAddress {
    std::string host_and_port = "127.0.0.1:6379";     // an IPv6 host may be in brackets
    std::shared_ptr<const TlsContext> tls = nullptr;  // null for plain TCP

    /// Without brackets.
    std::string host() const;
};

/// Connects with this timeout, or with ten seconds if that is less. The error names the address. The alarm,
/// if any, interrupts only this call.
Result<ServerSocket> connect_to(const ServerAddress& address,
                                ServerSocket::Time timeout = ServerSocket::kNoTimeout,
                                const Alarm* alarm = nullptr);

}  // namespace torc
