// How busy this node was in the last hour: a sample every half a minute, of what INFO counts, so that whoever
// looks at it sees more than the moment.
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
        uint64_t commands = 0;  // so far, in all; less than before when somebody has reset the count
        uint64_t memory_bytes = 0;
        uint64_t log_bytes = 0;
    };

    /// Is it time for the next sample?
    bool is_due(int64_t now_ms) const {
        return last_ms_ == 0 || now_ms < last_ms_ ||
               now_ms - last_ms_ >= (samples_.empty() ? kFirstMs : kEveryMs);
    }
    /// The first call only remembers what there was.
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
