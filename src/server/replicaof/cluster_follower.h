// REPLICAOF on a cluster. One node replicates for all, as `torc import --from` does (import/live_import.h),
// and writes through a connection inside the process.
//
// It holds the cluster's claim (control/peers/follower_claim.h), so all nodes refuse writes meanwhile. After
// a restart of Redis the cluster may still hold the only copy of the data. It is therefore flushed only if
// this process has imported its keys, and the primary has the same replication id but too short a backlog.
//
// It runs the thread "torc-follow". The server's threads make all calls.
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
class FollowerClaim;
class Node;

class ClusterFollower final : private LiveImport::Owner {
  public:
    /// Returns the context for the next connection, or null for plain TCP.
    using Tls = std::function<std::shared_ptr<const TlsContext>()>;

    /// `loop` runs what the source sends.
    ClusterFollower(Node& node, EventLoop& loop, Tls tls);
    ~ClusterFollower() override;

    /// Call this once the data are loaded.
    void start();
    /// Applies the received commands and disconnects. The node must still be part of the cluster.
    void stop();

  private:
    void run();
    void update_primary();
    Result<void> follow();
    FollowerClaim& claim();
    void take_claim();
    Result<bool> cluster_has_keys();
    LiveImport::Options import_options();
    std::string notes_path() const;
    void forget_position();

    Result<bool> drops_data_for(const std::string& history) override;
    Result<bool> applies_flush(const Flush& flush) override;
    void leave_out(const LeftOut& items) override;
    void show(const LiveImport::Report& report) override;
    void say(const std::string& message) override;
    void warn(const std::string& trouble) override;

    Node& node_;
    EventLoop& loop_;
    const Tls tls_;
    Alarm alarm_;
    std::mutex mutex_;  // between start() and stop()
    std::thread thread_;
    std::atomic<bool> stopping_{false};
    std::atomic<bool> is_outdated_{false};  // REPLICAOF has changed since primary_ was read

    // Only the thread uses these while it runs.
    FollowBoard::Primary primary_;
    std::string history_;  // the replication id from which this process imported the cluster's keys
    bool may_have_own_writes_ = false;  // a member hasn't known of the claim
    struct Attempt {
        bool was_served = false;  // the primary accepted PSYNC
        bool was_up = false;
        uint64_t left_out = 0;
    } attempt_;
    std::optional<RepeatedWarning> trouble_;  // it is replaced for each new error
    std::string said_;
};

}  // namespace torc
