// The thread that serves `sentinel-port` ("torc-sentinel"). It runs no data commands, so it answers while the
// I/O threads are busy or paused.
//
// The port speaks TLS if the node's clients must: with `port 0`. Its connections count towards `maxclients`.
// One that hasn't authenticated within kLoginTimeout is closed.
//
// Thread rule: the main thread, except connections().
#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <list>
#include <memory>
#include <thread>

#include "base/io/repeated_warning.h"
#include "base/result.h"
#include "sentinel/node_sentinel.h"
#include "sentinel/sentinel_events.h"
#include "server/io/asio.h"
#include "server/io/listener.h"
#include "tls/tls_contexts.h"

namespace torc {

class SentinelConnection;

class SentinelLoop {
  public:
    static constexpr std::chrono::milliseconds kTick{50};
    static constexpr std::chrono::seconds kSweepInterval{1}, kLoginTimeout{20};

    /// `places_left`: how many more connections `maxclients` allows; called on the loop's thread.
    SentinelLoop(NodeView& node, const TlsContexts& tls, std::function<int64_t()> places_left);
    ~SentinelLoop();

    /// Binds `sentinel-port` on the addresses of `options`, which are the client port's.
    Result<void> open(Listener::Options options);
    void start();
    /// Ends the thread, and closes the port and all connections.
    void stop();
    int64_t connections() const { return living_.load(); }

  private:
    using Time = std::chrono::steady_clock::time_point;
    struct Accepted {
        std::weak_ptr<SentinelConnection> connection;
        Time when;
    };

    void accept(int fd, const ClientState& state);
    std::string_view refusal_of(const ClientState& state) const;
    void tick();
    void sweep(Time now);

    NodeView& node_;
    const TlsContexts& tls_;
    const std::function<int64_t()> places_left_;
    NodeSentinel sentinel_;
    SentinelEvents events_;
    RepeatedWarning stranded_;
    std::atomic<int64_t> living_{0};  // outlives the context, with which the connections end
    asio::io_context context_{1};
    Listener listener_;
    LoopTimer timer_;
    std::list<Accepted> accepted_;
    uint64_t last_client_id_ = 0;
    Time next_sweep_;
    std::thread thread_;
};

}  // namespace torc
