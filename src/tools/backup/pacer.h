// Spreads a copy evenly over time. Clients of the node notice a burst of a megabyte, but hardly the same
// bytes in small pieces. Pieces grow only as far as long round trips require to reach the rate.
//
// Times are nanoseconds of a monotonic clock. One thread.
#pragma once

#include <algorithm>
#include <cstdint>

namespace torc {

class Pacer {
  public:
    static constexpr uint64_t kMinPieceBytes = 64 << 10, kMaxPieceBytes = 1 << 20;

    /// `bytes_per_second`: 0 is unlimited.
    Pacer(uint64_t bytes_per_second, int64_t now_ns)
        : ns_per_byte_(bytes_per_second == 0 ? 0 : 1e9 / static_cast<double>(bytes_per_second)),
          paid_until_ns_(now_ns) {}

    /// The size of the next piece.
    uint64_t piece_bytes(int64_t now_ns) const {
        const int64_t min_ns = cost_ns(kMinPieceBytes);
        if (min_ns == 0) return kMaxPieceBytes;
        const int64_t due = (now_ns - paid_until_ns_) / min_ns;
        return kMinPieceBytes *
               static_cast<uint64_t>(std::clamp<int64_t>(due, 1, kMaxPieceBytes / kMinPieceBytes));
    }
    /// Returns the time at which the copy may go on. A pause saves up for one large piece at most.
    int64_t spend(uint64_t bytes, int64_t now_ns) {
        paid_until_ns_ = std::max(paid_until_ns_ + cost_ns(bytes), now_ns - cost_ns(kMaxPieceBytes));
        return paid_until_ns_;
    }

  private:
    int64_t cost_ns(uint64_t bytes) const {
        return static_cast<int64_t>(static_cast<double>(bytes) * ns_per_byte_);
    }

    double ns_per_byte_;
    int64_t paid_until_ns_;
};

}  // namespace torc
