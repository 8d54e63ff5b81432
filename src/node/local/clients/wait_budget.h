// Limits the time that commands spend waiting to a tenth of all time, after a burst of 500 ms. It is a leaky
// bucket, kept as the time at which it will be empty. Times are monotonic.
//
// Thread-safe.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>

namespace torc {

class WaitBudget {
  public:
    bool is_spent(int64_t now_ns) const { return empty_at_ns_.load() - now_ns > kCapacityNs; }

    void spend(int64_t waited_ns, int64_t now_ns) {
        const auto filled = [&](int64_t empty_at_ns) {
            return std::min(std::max(empty_at_ns, now_ns) + kCost * waited_ns,
                            now_ns + kCapacityNs + kMaxDebtNs);
        };
        int64_t before_ns = empty_at_ns_.load();
        while (!empty_at_ns_.compare_exchange_weak(before_ns, filled(before_ns))) {
        }
    }

  private:
    static constexpr int64_t kCost = 10;
    static constexpr int64_t kCapacityNs = kCost * 500'000'000;
    /// Many commands may have waited side by side.
    static constexpr int64_t kMaxDebtNs = 1'000'000'000;

    std::atomic<int64_t> empty_at_ns_{0};
};

}  // namespace torc
