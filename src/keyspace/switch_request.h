// A request to the control plane that the ring switch to one coordinator.
//
// Thread rule: any thread.
#pragma once

#include <atomic>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>

namespace torc {

class SwitchRequest {
  public:
    /// False on a node that is configured with `cluster-coordinators all`.
    bool is_allowed() const { return is_allowed_.load(std::memory_order_relaxed); }
    void allow(bool is_allowed) { is_allowed_.store(is_allowed, std::memory_order_relaxed); }

    /// `command` is the name of the command that needs several slots, for the log.
    void make(std::string_view command) {
        make_because("A client's " + std::string(command) + " needs keys of several slots");
    }
    /// `reason` is a sentence for the log.
    void make_because(std::string reason) {
        const std::lock_guard guard(mutex_);
        if (reason_.empty()) reason_ = std::move(reason);
    }
    /// The reason of the first request since the last call; empty if there was none.
    std::string take() {
        const std::lock_guard guard(mutex_);
        return std::exchange(reason_, {});
    }

  private:
    std::atomic<bool> is_allowed_{true};
    std::mutex mutex_;
    std::string reason_;
};

}  // namespace torc
