// The keys that writes and merges have changed on this node. They are collected only while some client of the
// cluster uses client-side caching. Thread-safe.
#pragma once

#include <atomic>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace torc {

class ChangedKeys {
  public:
    void want(bool wanted) { wanted_.store(wanted, std::memory_order_relaxed); }
    bool wanted() const { return wanted_.load(std::memory_order_relaxed); }

    void note(std::string_view key) {
        if (__builtin_expect(!wanted(), 1)) return;
        const std::lock_guard guard(mutex_);
        keys_.emplace_back(key);
    }
    std::vector<std::string> take() {
        const std::lock_guard guard(mutex_);
        return std::exchange(keys_, {});
    }

  private:
    std::atomic<bool> wanted_{false};
    std::mutex mutex_;
    std::vector<std::string> keys_;
};

}  // namespace torc
