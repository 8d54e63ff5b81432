// Vectors and strings that a thread uses again and again, so that commands allocate nothing.
#pragma once

#include <cstddef>

namespace torc {

/// Frees oversized buffers after use, so that one huge command doesn't hold memory for ever.
template <class... Containers>
void release_if_large(Containers&... scratch) {
    constexpr size_t kKeptBytes = 256 << 10;
    const auto release = []<class Container>(Container& one) {
        // NOLINTNEXTLINE(bugprone-sizeof-expression): elements may be pointers
        if (one.capacity() > kKeptBytes / sizeof(typename Container::value_type)) Container().swap(one);
    };
    (release(scratch), ...);
}

}  // namespace torc
