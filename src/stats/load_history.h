// The node's load over the last hour, sampled from INFO's counters every 30 seconds.
//
// Thread rule: one thread notes, any reads.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <vector>

#include "commands/diagnostics.h"
#include "stats/latency_histogram.h"

namespace torc {

class LoadHistory final : public LoadHistoryView {
  public:
    static constexpr int64_t kEveryMs = 30'000;
    static constexpr size_t kKept = 120;
    static constexpr int64_t kFirstMs = 2'000;  // a node that has just started has something to show soon

    struct Figures {
        uint64_t commands = 0;  // a running total, which CONFIG RESETSTAT lowers
        uint64_t memory_bytes = 0;
        uint64_t log_bytes = 0;
    };

    bool is_due(int64_t now_ms) const {
        return last_ms_ == 0 || now_ms < last_ms_ ||
               now_ms - last_ms_ >= (samples_.empty() ? kFirstMs : kEveryMs);
    }
    /// The first call only records a baseline.
    void note(int64_t now_ms, const Figures& figures, const CommandStatsView& commands);

    std::vector<LoadSample> samples() const override;

  private:
    using Buckets = std::array<uint64_t, LatencyHistogram::kBuckets>;

    void add_latencies(LoadSample& sample, const CommandStatsView& commands);

    int64_t last_ms_ = 0;
    uint64_t last_commands_ = 0;
    Buckets last_buckets_{};  // calls by duration, of all commands
    mutable std::mutex mutex_;
    std::vector<LoadSample> samples_;  // oldest first
};

}  // namespace torc
