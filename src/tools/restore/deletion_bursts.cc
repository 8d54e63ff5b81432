#include "tools/restore/deletion_bursts.h"

#include <algorithm>
#include <utility>

#include "tools/restore/moment.h"

namespace torc {
namespace {

constexpr int64_t kTickMs = 100;
constexpr int64_t kTicksPerSecond = 1000 / kTickMs;
constexpr int64_t kMedianTicks = 60 * kTicksPerSecond, kMinMedianTicks = 10 * kTicksPerSecond;
constexpr uint64_t kMinHighCount = 5, kHighFactor = 4;
constexpr size_t kExampleBytes = 100;

}  // namespace

void DeletionBursts::add(Lsn lsn, unsigned db, std::string_view key, bool counts) {
    DeletionBurst& tick = ticks_[ms_of_lsn(lsn) / kTickMs];
    tick.first = tick.first == 0 ? lsn : std::min(tick.first, lsn);
    tick.last_ms = std::max(tick.last_ms, ms_of_lsn(lsn));
    if (!counts) return;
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

std::vector<DeletionBurst> DeletionBursts::find(uint64_t min_keys, int64_t begin_ms, int64_t end_ms) const {
    std::vector<DeletionBurst> bursts;
    int64_t median_second = -1, last_high = -1;
    uint64_t median = 0;
    for (const auto& [tick, counted] : ticks_) {
        if (counted.keys < std::min(kMinHighCount, min_keys)) continue;
        if (std::exchange(median_second, tick / kTicksPerSecond) != tick / kTicksPerSecond)
            median = median_before(tick, begin_ms / kTickMs, end_ms / kTickMs);
        if (counted.keys <= kHighFactor * median) continue;
        if (tick - std::exchange(last_high, tick) <= kTicksPerSecond) {
            bursts.back().keys += counted.keys;
            bursts.back().last_ms = counted.last_ms;
            continue;
        }
        DeletionBurst& burst = bursts.emplace_back(counted);
        // The burst may have begun at the very end of the tick before.
        if (const auto before = ticks_.find(tick - 1); before != ticks_.end()) {
            burst.first = before->second.first;
            burst.keys += before->second.keys;
        }
    }
    std::erase_if(bursts, [&](const DeletionBurst& burst) { return burst.keys < min_keys; });
    return bursts;
}

}  // namespace torc
