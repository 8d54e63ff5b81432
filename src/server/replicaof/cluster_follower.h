// REPLICAOF on a node of a cluster: the node follows the source for all of them, as `torc import --from` does
// (import/live_import.h), and writes what it hears through a connection inside, as a client would.
//
// The other nodes take clients' writes meanwhile, so the cluster may have become the only place of some data.
// It's therefore emptied in one case only: this process has brought its keys, and the source still has the
// same history, of which more has passed than its backlog holds.
//
// A thread of its own, "torc-follow". All calls from the server's threads.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>

#include "base/io/repeated_warning.h"
#include "client/server_socket.h"
#include "import/live_import.h"
#include "node/local/psync/follow_board.h"

namespace torc {

class EventLoop;
class Node;

class ClusterFollower final : private LiveImport::Owner {
  public:
    /// For the next connection to a source; null: a plain one.
    using Tls = std::function<std::shared_ptr<const TlsContext>()>;

    /// `loop` runs what the source sends.
    ClusterFollower(Node& node, EventLoop& loop, Tls tls);
    ~ClusterFollower() override;

    /// Once the data are loaded.
    void start();
    /// What has come is applied, and no more comes. While the node still is part of the cluster.
    void stop();

  private:
    void run();
    void take_wish();
    Result<void> follow();
    Result<bool> cluster_has_keys();
    LiveImport::Wish import_wish() const;
    std::string notes_path() const;
    void forget_position();

    Result<bool> drops_data_for(const std::string& history) override;
    void show(const LiveImport::Report& report) override;
    void say(const std::string& news) override;
    void warn(const std::string& trouble) override;

    Node& node_;
    EventLoop& loop_;
    const Tls tls_;
    Alarm alarm_;
    std::mutex mutex_;  // between start() and stop()
    std::thread thread_;
    std::atomic<bool> stopping_{false};
    std::atomic<bool> is_outdated_{false};  // the wish below

    // The thread's own while it runs.
    FollowBoard::Wish wish_;
    std::string history_;  // that this process has brought the cluster's keys from
    struct Attempt {
        bool was_served = false;  // by the source
        bool was_up = false;
        uint64_t left_out = 0;
    } attempt_;
    std::optional<RepeatedWarning> trouble_;  // made anew for another trouble
    std::string said_;
};

}  // namespace torc
