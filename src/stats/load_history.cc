#include "stats/load_history.h"

#include <algorithm>
#include <cmath>
#include <memory>

namespace torc {
namespace {

uint64_t grown_by(uint64_t before, uint64_t now) {
    return now >= before ? now - before : now;  // CONFIG RESETSTAT in between
}

}  // namespace

void LoadHistory::note(int64_t now_ms, const Figures& figures, const CommandStatsView& commands) {
    const bool is_first = last_ms_ == 0;
    const double seconds = static_cast<double>(std::max<int64_t>(now_ms - last_ms_, 1)) / 1000;
    LoadSample sample;
    sample.unix_seconds = now_ms / 1000;
    sample.commands_per_second = static_cast<uint64_t>(
        std::llround(static_cast<double>(grown_by(last_commands_, figures.commands)) / seconds));
    sample.memory_bytes = figures.memory_bytes;
    sample.log_bytes = figures.log_bytes;
    add_latencies(sample, commands);
    last_ms_ = now_ms;
    last_commands_ = figures.commands;
    if (is_first) return;
    const std::lock_guard guard(mutex_);
    if (samples_.size() == kKept) samples_.erase(samples_.begin());
    samples_.push_back(sample);
}

/// Adds the latencies of the calls since the last sample.
void LoadHistory::add_latencies(LoadSample& sample, const CommandStatsView& commands) {
    const auto now = std::make_unique<Buckets>();
    for (const CommandLatency& latency : commands.latencies({}))
        for (const LatencyBucket& bucket : latency.buckets)
            (*now)[LatencyHistogram::bucket_of(static_cast<uint64_t>(bucket.upto_ns))] += bucket.count;
    uint64_t calls = 0;
    for (size_t i = 0; i < now->size(); ++i) calls += grown_by(last_buckets_[i], (*now)[i]);
    uint64_t seen = 0;
    for (size_t i = 0; i < now->size() && calls != 0; ++i) {
        const uint64_t here = grown_by(last_buckets_[i], (*now)[i]);
        if (here == 0) continue;
        const auto reaches = [&](uint64_t percent) {
            return seen * 100 < calls * percent && (seen + here) * 100 >= calls * percent;
        };
        const int64_t upto_ns = LatencyHistogram::highest_in(i);
        if (reaches(50)) sample.p50_ns = upto_ns;
        if (reaches(99)) sample.p99_ns = upto_ns;
        sample.max_ns = upto_ns;
        seen += here;
    }
    last_buckets_ = *now;
}

std::vector<LoadSample> LoadHistory::samples() const {
    const std::lock_guard guard(mutex_);
    return samples_;
}

}  // namespace torc
