#include "tools/restore/deletion_bursts.h"

#include <algorithm>
#include <utility>

#include "tools/restore/moment.h"

namespace torc {
namespace {

constexpr int64_t kTickMs = 100;
constexpr int64_t kTicksPerSecond = 1000 / kTickMs;
constexpr int64_t kMedianTicks = 60 * kTicksPerSecond, kMinMedianTicks = 10 * kTicksPerSecond;
constexpr int64_t kLeadInTicks = 5 * kTicksPerSecond;
constexpr uint64_t kMinHighCount = 5, kHighFactor = 4;
constexpr size_t kExampleBytes = 100;

/// The first tick that none of the bursts has counted.
int64_t tick_after(const std::vector<DeletionBurst>& bursts) {
    return bursts.empty() ? 0 : bursts.back().last_ms / kTickMs + 1;
}

}  // namespace

void DeletionBursts::add(Lsn lsn, unsigned db, std::string_view key) {
    DeletionBurst& tick = ticks_[ms_of_lsn(lsn) / kTickMs];
    tick.first = tick.first == 0 ? lsn : std::min(tick.first, lsn);
    tick.last_ms = std::max(tick.last_ms, ms_of_lsn(lsn));
    ++tick.keys;
    // The latest key is more likely to belong to a burst than the first.
    tick.example_db = db;
    tick.example = key.substr(0, kExampleBytes);
}

/// Early ticks are judged by the first minute. A very short history counts as quiet beyond its end.
uint64_t DeletionBursts::median_before(int64_t tick, int64_t begin_tick, int64_t end_tick) const {
    const int64_t first = std::max(begin_tick, tick - kMedianTicks);
    const int64_t length = std::clamp(end_tick - first, kMinMedianTicks, kMedianTicks);
    std::vector<uint64_t> counts(static_cast<size_t>(length));
    for (auto at = ticks_.lower_bound(first); at != ticks_.end() && at->first < first + length; ++at)
        counts[static_cast<size_t>(at->first - first)] = at->second.keys;
    const auto middle = counts.begin() + length / 2;
    std::ranges::nth_element(counts, middle);
    return *middle;
}

DeletionBurst DeletionBursts::sum(int64_t begin_tick, int64_t end_tick) const {
    DeletionBurst total;
    for (auto at = ticks_.lower_bound(begin_tick); at != ticks_.end() && at->first < end_tick; ++at) {
        const DeletionBurst& tick = at->second;
        if (total.first == 0) total.first = tick.first;
        total.keys += tick.keys;
        total.last_ms = tick.last_ms;
        total.example_db = tick.example_db;
        total.example = tick.example;
    }
    return total;
}

DeletionBurst DeletionBursts::lead_in(const DeletionBurst& burst, int64_t after_ms) const {
    const int64_t end_tick = ms_of_lsn(burst.first) / kTickMs;
    return sum(std::max(end_tick - kLeadInTicks, after_ms / kTickMs + 1), end_tick);
}

std::vector<DeletionBurst> DeletionBursts::find(uint64_t min_keys, int64_t begin_ms, int64_t end_ms) const {
    const int64_t begin_tick = begin_ms / kTickMs, end_tick = end_ms / kTickMs;
    const uint64_t min_high = std::min(kMinHighCount, min_keys);
    std::vector<DeletionBurst> bursts;
    int64_t median_second = -1, last_high = -1;
    uint64_t median = 0;
    for (const auto& [tick, counted] : ticks_) {
        const bool is_in_burst = tick - last_high <= kTicksPerSecond;
        if (counted.keys < min_high && !is_in_burst) continue;
        if (std::exchange(median_second, tick / kTicksPerSecond) != tick / kTicksPerSecond)
            median = median_before(tick, begin_tick, end_tick);
        if (counted.keys <= kHighFactor * median) continue;
        if (counted.keys >= min_high) last_high = tick;
        if (is_in_burst) {
            bursts.back().keys += counted.keys;
            bursts.back().last_ms = counted.last_ms;
        } else {
            // The burst may have begun at the very end of the tick before.
            bursts.push_back(sum(std::max(tick - 1, tick_after(bursts)), tick + 1));
        }
    }
    std::erase_if(bursts, [min_keys](const DeletionBurst& burst) { return burst.keys < min_keys; });
    return bursts;
}

}  // namespace torc
