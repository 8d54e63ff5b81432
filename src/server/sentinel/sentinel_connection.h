// The socket of one Sentinel connection, plain or TLS. It lives as long as a read or a write is under way.
//
// It doesn't read while it writes, so a client that takes no replies can't make it buffer more than those of
// one read. A subscriber with kMaxUnsentBytes of messages waiting is disconnected.
//
// Thread rule: the Sentinel loop's thread.
#pragma once

#include <array>
#include <atomic>
#include <memory>

#include "sentinel/sentinel_session.h"
#include "server/io/asio.h"
#include "tls/tls_channel.h"

namespace torc {

class SentinelConnection : public std::enable_shared_from_this<SentinelConnection> {
  public:
    static constexpr size_t kMaxUnsentBytes = 1 << 20;

    /// `tls`: null for a plain connection. It counts itself in `living`, which must outlive it.
    SentinelConnection(StreamSocket socket, std::unique_ptr<TlsChannel> tls, SentinelHost& host,
                       SentinelClient client, std::atomic<int64_t>& living);
    ~SentinelConnection() { --living_; }

    void start() { read(); }
    void publish(const SentinelEvent& event);
    void close();
    /// The client has finished the TLS handshake and given the password, where those are needed.
    bool is_admitted() const;

  private:
    void read();
    void on_input(std::string_view bytes);
    void proceed();

    StreamSocket socket_;
    const std::unique_ptr<TlsChannel> tls_;
    SentinelSession session_;
    std::atomic<int64_t>& living_;
    Buffer input_, sending_;
    std::array<char, 2048> chunk_{};
    bool is_reading_ = false;
};

}  // namespace torc
