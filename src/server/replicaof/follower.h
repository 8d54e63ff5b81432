// Follows another server for as long as the node wishes (REPLICAOF): connects anew when the connection is
// lost, and knows from run to run how far it has come, where the last one ended in peace.
//
// A thread of its own, "torc-follow". All calls from the server's threads.
#pragma once

#include <atomic>
#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>

#include "base/io/repeated_warning.h"
#include "client/server_socket.h"
#include "import/replica_protocol.h"

namespace torc {

class EventLoop;
class Node;
class SourceLink;

class Follower {
  public:
    /// For the next connection to a source; null: a plain one.
    using Tls = std::function<std::shared_ptr<const TlsContext>()>;

    /// `loop` runs what the source sends.
    Follower(Node& node, EventLoop& loop, Tls tls);
    ~Follower();

    /// Once the data are loaded.
    void start();
    /// What has come is applied, and no more comes. While the loops still run.
    void stop();
    /// After the log's clean end: the next start goes on from here.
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
    std::optional<RepeatedWarning> trouble_;  // always there; made anew for another trouble
    RepeatedWarning refusals_;
    std::thread thread_;
    std::atomic<bool> stopping_{false};

    std::mutex mutex_;
    std::condition_variable ended_;
    bool has_ended_ = false;
    SourceLink* link_ = nullptr;

    // The thread's own while it runs.
    SourcePosition position_;
    uint64_t epoch_ = 0;  // that it belongs to
    bool was_up_ = false;
    bool was_in_vain_ = false;  // that the source sent all its data
    std::string said_;          // of the trouble
};

}  // namespace torc
