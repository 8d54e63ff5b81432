#include "engine/index/shard_sampler.h"

#include <algorithm>
#include <cstdlib>

namespace torc {

bool ShardSampler::is_stale(int64_t now_ms, uint64_t min_draws) const {
    constexpr int64_t kMaxAgeMs = 100;
    constexpr uint64_t kWeightPerDraw = 32;
    return !is_valid_ || std::abs(now_ms - taken_ms_) >= kMaxAgeMs ||
           (!empty() && draws_ > std::max(min_draws, sums_.back() / kWeightPerDraw));
}

void ShardSampler::reset(int64_t now_ms) {
    parts_.clear();
    sums_.clear();
    taken_ms_ = now_ms;
    draws_ = 0;
    is_valid_ = true;
}

void ShardSampler::add(Part part, uint64_t weight) {
    if (weight == 0) return;
    sums_.push_back(weight + (empty() ? 0 : sums_.back()));
    parts_.push_back(part);
}

ShardSampler::Part ShardSampler::draw(Rng& rng, bool is_even) {
    ++draws_;
    if (is_even) return parts_[rng.below(parts_.size())];
    const auto drawn = std::ranges::upper_bound(sums_, rng.below(sums_.back()));
    return parts_[static_cast<size_t>(drawn - sums_.begin())];
}

}  // namespace torc
