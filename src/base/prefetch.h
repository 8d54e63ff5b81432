// For bytes that are seldom in the cache and are read out of order: each line would be waited for by itself.
#pragma once

#include <cstddef>
#include <string_view>

namespace torc {

/// All lines but the first, unless there are more bytes than `most`.
[[gnu::always_inline]] inline void prefetch_rest(std::string_view bytes, size_t most = 2048) {
    constexpr size_t kLine = 64;
    if (bytes.size() > most) return;
    for (size_t at = kLine / 2; at < bytes.size(); at += kLine) __builtin_prefetch(bytes.data() + at);
}

}  // namespace torc
