// A node that adds to a key without a majority's word may have missed the key, or its latest expiry. Its
// write must undo neither that expiry nor a value of another type, and must outlive an expiry that had
// passed. So it stores a provisional expiry beside those that it knows. That records the cluster time of
// the addition, and shows as "never" where it stands alone.
//
// A SET of such a node must replace the older increments and expiries that the node has missed. So it stores
// its expiry, which may be "never", with a mark.
//
// During a split, the deletion of an expired key leaves a third kind, which only records when the key ended.
// Blind additions from before that time go with the key, even if it exists again when they arrive.
//
// All kinds are ranges of times that lie 288 million years ahead. They therefore fit every form of a cell,
// and an older release that meets one keeps the key.
//
// Pure functions; thread-safe. Times are in milliseconds since 1970.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/types.h"

namespace torc {

inline constexpr int64_t kFirstProvisionalMs = int64_t{0x7e4b} << 48;
inline constexpr int64_t kProvisionalSpanMs = int64_t{1} << 44;
inline constexpr int64_t kFirstOverwriteMs = kFirstProvisionalMs + kProvisionalSpanMs;
inline constexpr int64_t kFirstEndMs = kFirstOverwriteMs + kProvisionalSpanMs;

constexpr bool is_provisional(int64_t stored_ms) {
    return stored_ms / kProvisionalSpanMs == kFirstProvisionalMs / kProvisionalSpanMs;
}

constexpr int64_t provisional_expiry(int64_t added_at_ms) {
    return kFirstProvisionalMs + std::min(added_at_ms, kProvisionalSpanMs - 1);
}

constexpr int64_t time_of_addition(int64_t provisional_ms) {
    return provisional_ms - kFirstProvisionalMs;
}

constexpr bool marks_overwrite(int64_t stored_ms) {
    return stored_ms / kProvisionalSpanMs == kFirstOverwriteMs / kProvisionalSpanMs;
}

/// An expiry after the year 2526 gets no mark.
constexpr int64_t expiry_of_overwrite(int64_t at_ms) {
    return at_ms < kProvisionalSpanMs - 1 ? kFirstOverwriteMs + (at_ms - kNoExpiry) : at_ms;
}

constexpr bool marks_end(int64_t stored_ms) {
    return stored_ms / kProvisionalSpanMs == kFirstEndMs / kProvisionalSpanMs;
}

constexpr int64_t mark_of_end(int64_t expired_at_ms) {
    return kFirstEndMs + std::min(expired_at_ms, kProvisionalSpanMs - 1);
}

constexpr int64_t time_of_end(int64_t mark_ms) {
    return mark_ms - kFirstEndMs;
}

/// The expiry that commands see.
constexpr int64_t shown_expiry(int64_t stored_ms) {
    if (stored_ms < kFirstProvisionalMs) return stored_ms;
    if (marks_overwrite(stored_ms)) return kNoExpiry + (stored_ms - kFirstOverwriteMs);
    return is_provisional(stored_ms) || marks_end(stored_ms) ? kNoExpiry : stored_ms;
}

}  // namespace torc
