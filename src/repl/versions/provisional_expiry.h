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

/// The stored expiries of one kind. Each records a time.
template <int kIndex>
struct ExpiryRange {
    static constexpr int64_t kFirstMs = kFirstProvisionalMs + kIndex * kProvisionalSpanMs;
    static constexpr bool has(int64_t stored_ms) {
        return stored_ms / kProvisionalSpanMs == kFirstMs / kProvisionalSpanMs;
    }
    static constexpr int64_t encode(int64_t at_ms) {
        return kFirstMs + std::min(at_ms, kProvisionalSpanMs - 1);
    }
    static constexpr int64_t decode(int64_t stored_ms) { return stored_ms - kFirstMs; }
};

using AdditionMark = ExpiryRange<0>;   // a provisional expiry: the time of the addition
using OverwriteMark = ExpiryRange<1>;  // the SET's expiry, counted from kNoExpiry
using EndMark = ExpiryRange<2>;        // when the key ended

/// An expiry after the year 2526 gets no mark.
constexpr int64_t expiry_of_overwrite(int64_t at_ms) {
    return at_ms < kProvisionalSpanMs - 1 ? OverwriteMark::kFirstMs + (at_ms - kNoExpiry) : at_ms;
}

/// The expiry that commands see.
constexpr int64_t shown_expiry(int64_t stored_ms) {
    if (stored_ms < kFirstProvisionalMs) return stored_ms;
    if (OverwriteMark::has(stored_ms)) return kNoExpiry + OverwriteMark::decode(stored_ms);
    return AdditionMark::has(stored_ms) || EndMark::has(stored_ms) ? kNoExpiry : stored_ms;
}

}  // namespace torc
