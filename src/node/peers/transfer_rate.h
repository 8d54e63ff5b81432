// A token bucket for one worker's share of `transfer-rate`. A transfer may overdraw it, and then no new one
// begins until it has refilled. It saves up a quarter of a second at most.
//
// Thread rule: the worker's thread.
#pragma once

#include <algorithm>
#include <cstdint>

namespace torc {

class TransferRate {
  public:
    /// `now_ms` is monotonic.
    void refill(int64_t bytes_per_second, int64_t now_ms) {
        bytes_per_second = std::min(bytes_per_second, INT64_MAX / 1000);  // the product must not overflow
        const int64_t earned = bytes_per_second * std::min<int64_t>(now_ms - refilled_ms_, 1000) / 1000;
        balance_bytes_ = std::min(bytes_per_second / 4, balance_bytes_ + earned);
        refilled_ms_ = now_ms;
    }
    void spend(uint64_t bytes) { balance_bytes_ -= static_cast<int64_t>(bytes); }
    bool has_room() const { return balance_bytes_ > 0; }

  private:
    int64_t balance_bytes_ = 0;
    int64_t refilled_ms_ = 0;
};

}  // namespace torc
