// What commands, gates and the server's follower (server/replicaof/follower.h) know of following another
// server: commands wish, the follower reports. Any thread.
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
    FollowFacts facts() const override;

    /// 0: nobody is followed; else how often that has begun. What an earlier source has sent isn't to run any
    /// more.
    uint64_t epoch() const { return epoch_.load(std::memory_order_acquire); }
    /// What this node has is as new as it can be.
    bool is_linked() const { return is_linked_.load(std::memory_order_relaxed); }

    struct Wish {
        std::string host;  // empty: nobody
        int port = 0;
        uint64_t epoch = 0;
        uint64_t number = 0;  // differs from that of any other wish
    };
    Wish wish() const;
    /// Called when there's another one, under locks: it must not wait.
    void on_wish(std::function<void()> told);
    /// Changes the facts, if the wish still is the one of this number.
    void report(uint64_t wish_number, const std::function<void(FollowFacts&)>& change);

  private:
    void wish_anew();

    const Clock& clock_;
    mutable std::mutex mutex_;
    Wish wish_;
    uint64_t epochs_ = 0;
    FollowFacts facts_;
    std::function<void()> told_;
    std::atomic<uint64_t> epoch_{0};
    std::atomic<bool> is_linked_{false};
};

}  // namespace torc
