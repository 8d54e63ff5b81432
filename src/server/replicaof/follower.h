// REPLICAOF on a single server. It reconnects when the connection is lost, and keeps its position over a
// clean restart.
//
// It runs the thread "torc-follow". The server's threads make all calls.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>

#include "base/io/repeated_warning.h"
#include "base/random/secure_random.h"
#include "client/server_socket.h"
#include "import/replica_protocol.h"
#include "server/io/backoff.h"

namespace torc {

class EventLoop;
class Node;
class SourceLink;

/// The delay between full synchronisations that failed after the primary had sent its snapshot.
/// It grows to minutes, because each attempt costs the primary another snapshot and may fail in the same way.
inline Backoff resync_backoff() {
    return {std::chrono::seconds(2), std::chrono::minutes(5), secure_random_seed()};
}

class Follower {
  public:
    /// Returns the context for the next connection, or null for plain TCP.
    using Tls = std::function<std::shared_ptr<const TlsContext>()>;

    /// `loop` runs what the source sends.
    Follower(Node& node, EventLoop& loop, Tls tls);
    ~Follower();

    /// Call this once the data are loaded.
    void start();
    /// Applies the received commands and disconnects. The loops must still be running.
    void stop();
    /// Saves the position for the next start. Call this after the log is closed cleanly.
    void keep_position();

  private:
    void run();
    void follow_once();
    bool drop_half_replaced();
    std::string position_path() const;
    SourcePosition take_position();

    Node& node_;
    EventLoop& loop_;
    const Tls tls_;
    Alarm alarm_;
    std::optional<RepeatedWarning> trouble_;  // never empty; it is replaced for each new error
    RepeatedWarning refusals_;
    std::thread thread_;
    std::atomic<bool> stopping_{false};

    std::mutex mutex_;
    std::condition_variable ended_;
    bool has_ended_ = false;
    SourceLink* link_ = nullptr;

    // Only the thread uses these while it runs.
    SourcePosition position_;
    uint64_t epoch_ = 0;  // the REPLICAOF epoch of position_
    bool was_up_ = false;
    bool wasted_snapshot_ = false;  // the last attempt failed after a full snapshot
    std::string said_;              // the last warning
};

}  // namespace torc
