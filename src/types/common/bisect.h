// Binary search over positions, for columns of bytes that have no iterators.
#pragma once

#include <cstddef>

namespace torc {

/// Returns the number of positions in [0, count) for which `is_before` holds. They must come first.
/// The loop has no branch on the outcome of a comparison, which a processor would mispredict half of the
/// time.
template <class IsBefore>
[[gnu::always_inline]] inline size_t count_leading(size_t count, const IsBefore& is_before) {
    if (count == 0) return 0;
    size_t first = 0;
    while (count > 1) {
        const size_t half = count / 2;
        first += half & -static_cast<size_t>(is_before(first + half - 1));
        count -= half;
    }
    return first + static_cast<size_t>(is_before(first));
}

}  // namespace torc
