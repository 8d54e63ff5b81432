#include "engine/index/victim_pool.h"

#include <algorithm>

namespace torc {

void VictimPool::offer(const Candidate& candidate) {
    if (size_ == kCapacity && candidate.score <= candidates_.front().score) return;
    const auto is_same_key = [&](const Candidate& other) {
        return other.hash == candidate.hash && other.slot == candidate.slot && other.db == candidate.db;
    };
    size_ -= std::ranges::remove_if(candidates_.begin(), candidates_.begin() + size_, is_same_key).size();
    size_t at = 0;
    while (at < size_ && candidates_[at].score < candidate.score) ++at;
    if (size_ < kCapacity) {
        std::move_backward(candidates_.begin() + at, candidates_.begin() + size_,
                           candidates_.begin() + size_ + 1);
        ++size_;
    } else {
        // The worst one makes room.
        std::move(candidates_.begin() + 1, candidates_.begin() + at, candidates_.begin());
        --at;
    }
    candidates_[at] = candidate;
}

bool VictimPool::take(Candidate& candidate) {
    if (size_ == 0) return false;
    candidate = candidates_[--size_];
    return true;
}

}  // namespace torc
