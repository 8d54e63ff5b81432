#include "base/memory/resident_limit.h"

#include <algorithm>

namespace torc {
namespace {

constexpr uint64_t kOutsideHeapBytes = 20 << 20;  // code, stacks and the heap of an empty server
constexpr uint64_t kHalfMarginBytes = 5 << 20;    // of the fixed margin between the goal and the bound
constexpr uint64_t kMinGapsBytes = 2 << 20;
constexpr int64_t kLookEveryUs = 100'000;
constexpr int64_t kLookNearLimitUs = 20'000;
constexpr int64_t kMinWorkUs = 10, kMinRestUs = 200;  // a step that meets a lock ends at once
constexpr int64_t kWasteLastsUs = 3'000'000;
// After work, the thread rests for so many times as long.
constexpr int64_t kRestAfterRelease = 10, kLongRestAfterRelease = 200, kRestInPass = 4, kRestAfterPass = 20;

/// Unused bytes in pages that are partly used.
uint64_t gaps_of(const AllocatorUse& use) {
    return use.active - std::min(use.active, use.allocated);
}

uint64_t resident_goal_for(uint64_t bytes) {
    return bytes + bytes / 8 + kOutsideHeapBytes;
}

}  // namespace

int64_t ResidentLimit::step(uint64_t maxmemory_bytes) {
    const uint64_t resident = process_.resident_bytes();
    const bool is_near = maxmemory_bytes != 0 && resident > maxmemory_bytes;
    const bool is_urgent = is_near && resident > resident_goal_for(maxmemory_bytes);
    if (is_urgent) {
        // A busy cache reuses released pages at once, so frequent releases pay only close to the bound.
        const uint64_t goal = resident_goal_for(maxmemory_bytes);
        const bool is_halfway = resident > goal + maxmemory_bytes / 16 + kHalfMarginBytes;
        release(goal, is_halfway ? kRestAfterRelease : kLongRestAfterRelease);
    }
    if (is_in_pass_) return continue_pass(is_urgent);

    const AllocatorUse use = process_.allocator_use();
    min_gaps_bytes_ = std::min(min_gaps_bytes_, gaps_of(use));
    // An allocator that doesn't tell what is in use is held only to maxmemory.
    if (use.allocated == 0 || resident <= resident_goal_for(use.allocated) + use.allocated / 8)
        wasteful_since_us_.reset();
    else if (!wasteful_since_us_)
        wasteful_since_us_ = now_us();
    const bool has_lasted = wasteful_since_us_ && now_us() - *wasteful_since_us_ >= kWasteLastsUs;
    is_in_pass_ = (is_urgent || has_lasted) && is_worth_a_pass(use);
    if (is_in_pass_) {
        pass_began_us_ = now_us();
        return 0;
    }
    if (has_lasted) {
        release(resident_goal_for(use.allocated), kRestAfterRelease);
        wasteful_since_us_.reset();
    }
    return is_near ? kLookNearLimitUs : kLookEveryUs;
}

bool ResidentLimit::is_worth_a_pass(const AllocatorUse& use) const {
    // The gaps that a pass has left may be out of its reach, or may have opened behind it. Only another pass
    // tells, so one comes after a time that grows with its cost.
    const bool is_retry_due =
        now_us() - pass_ended_us_ > (pass_ended_us_ - pass_began_us_) * kRestAfterPass + kWasteLastsUs;
    return gaps_of(use) > (is_retry_due ? 0 : min_gaps_bytes_) + std::max(use.allocated / 16, kMinGapsBytes);
}

int64_t ResidentLimit::continue_pass(bool is_urgent) {
    const int64_t began_us = now_us();
    is_in_pass_ = process_.defragment_step();
    if (!is_in_pass_) {
        min_gaps_bytes_ = gaps_of(process_.allocator_use());
        pass_ended_us_ = now_us();
    }
    const int64_t work_us = now_us() - began_us;
    // With rests, writers at full speed would open gaps faster than the pass closes them.
    if (is_urgent && work_us >= kMinWorkUs) return 0;
    return std::clamp(work_us * kRestInPass, kMinRestUs, kLookNearLimitUs);
}

void ResidentLimit::release(uint64_t goal_bytes, int64_t rest_factor) {
    const int64_t began_us = now_us();
    if (began_us < released_us_ + std::min(release_work_us_ * rest_factor, kWasteLastsUs)) return;
    process_.release_down_to(goal_bytes);
    released_us_ = now_us();
    release_work_us_ = released_us_ - began_us;
}

}  // namespace torc
