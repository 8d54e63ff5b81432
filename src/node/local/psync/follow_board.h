// The shared state of this node's replication from a primary. REPLICAOF chooses the primary, and the
// replication thread (server/replicaof/follower.h) reports the status of the link. Any thread.
#pragma once

#include <atomic>
#include <functional>
#include <mutex>

#include "base/time.h"
#include "commands/following.h"

namespace torc {

class FollowBoard final : public Following {
  public:
    explicit FollowBoard(const Clock& clock) : clock_(clock) {}

    bool follow(const std::string& host, int port) override;
    void stop_following() override;
    bool promote(ClientState& client) override;
    FollowFacts facts() const override;

    /// Counts the times that this node has become a replica, and is 0 while it is none. Commands from an
    /// earlier epoch must not run.
    uint64_t epoch() const { return epoch_.load(std::memory_order_acquire); }
    /// True while the link to the primary is up and the first synchronization is done.
    bool is_linked() const { return is_linked_.load(std::memory_order_relaxed); }

    struct Primary {
        std::string host;  // empty if there is no primary
        int port = 0;
        uint64_t epoch = 0;
        uint64_t number = 0;  // grows with each change of the primary
    };
    Primary primary() const;
    /// Sets the callback for a change of the primary. It runs under locks, and must not wait.
    void on_primary_change(std::function<void()> on_change);
    /// Sets the cluster's part of promote(), which returns its result. `was_replica` is about this node.
    using Promotion = std::function<bool(ClientState& client, bool was_replica)>;
    void on_promotion(Promotion promotion);
    /// Records why the link is down, unless the primary has changed since this number.
    void report_error(uint64_t primary_number, std::string error);
    /// Updates the status, unless the primary has changed since this number.
    void report(uint64_t primary_number, const std::function<void(FollowFacts&)>& change);

  private:
    void announce_change();

    const Clock& clock_;
    mutable std::mutex mutex_;
    Primary primary_;
    uint64_t epochs_ = 0;
    FollowFacts status_;
    std::function<void()> on_change_;
    Promotion promotion_;
    std::atomic<uint64_t> epoch_{0};
    std::atomic<bool> is_linked_{false};
};

}  // namespace torc
