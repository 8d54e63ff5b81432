// Prefetches bytes that are read out of order, so that their cache misses overlap.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace torc {

/// All lines but the first, unless there are more bytes than `max_bytes`.
[[gnu::always_inline]] inline void prefetch_rest(std::string_view bytes, size_t max_bytes = 2048) {
    constexpr size_t kLine = 64;
    if (bytes.size() > max_bytes) return;
    for (size_t at = kLine / 2; at < bytes.size(); at += kLine) __builtin_prefetch(bytes.data() + at);
}

/// For a buffer that is appended to between other work: the lines of about the next `bytes` behind `end`.
/// They need not exist.
[[gnu::always_inline]] inline void prefetch_for_append(const char* end, size_t bytes) {
    constexpr size_t kLine = 64, kMaxBytes = 1024;
    const auto first = reinterpret_cast<uintptr_t>(end);
    for (size_t at = kLine; at < std::min(bytes, kMaxBytes) + kLine; at += kLine)
        __builtin_prefetch(reinterpret_cast<const void*>(first + at),
                           1);  // NOLINT(performance-no-int-to-ptr)
}

}  // namespace torc
