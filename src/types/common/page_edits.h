// Byte arithmetic for edits of a page (page_set.h). Pure functions: any thread.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <span>
#include <string_view>

#include "base/bytes/coding.h"
#include "types/common/page_set.h"

namespace torc {

/// The edit that replaces all of `before` by `after`.
inline PageEdit replacement(std::string_view before, std::string_view after) {
    return {0, static_cast<uint32_t>(before.size()), static_cast<uint32_t>(after.size())};
}

/// As replacement(), but leaves out the 16-byte blocks at both ends that stay as they are.
inline PageEdit difference(std::string_view before, std::string_view after) {
    constexpr size_t kBlock = 16;
    const auto is_same = [](const char* a, const char* b) {
        return ((load_le<uint64_t>(a) ^ load_le<uint64_t>(b)) |
                (load_le<uint64_t>(a + 8) ^ load_le<uint64_t>(b + 8))) == 0;
    };
    const size_t common = std::min(before.size(), after.size());
    size_t front = 0, back = 0;
    while (front + kBlock <= common && is_same(before.data() + front, after.data() + front)) front += kBlock;
    while (front + back + kBlock <= common && is_same(before.data() + before.size() - back - kBlock,
                                                      after.data() + after.size() - back - kBlock))
        back += kBlock;
    return {static_cast<uint32_t>(front), static_cast<uint32_t>(before.size() - front - back),
            static_cast<uint32_t>(after.size() - front - back)};
}

/// Moves the bytes that the edits keep to their new places, each byte once. An edit that adds as many bytes
/// as it removes keeps them. `page` has `size` bytes, and room for the result.
inline void move_kept_bytes(char* page, size_t size, std::span<const PageEdit> edits) {
    const auto growth = [](const PageEdit& edit) { return ptrdiff_t{edit.added} - ptrdiff_t{edit.removed}; };
    const auto move_run_behind = [&](size_t i, ptrdiff_t by) {
        const size_t from = edits[i].offset + (growth(edits[i]) == 0 ? 0 : edits[i].removed);
        const size_t end = i + 1 < edits.size() ? edits[i + 1].offset : size;
        std::memmove(page + from + by, page + from, end - from);
    };
    // Runs that move down go first and from the front, so that no run overwrites another.
    ptrdiff_t by = 0;
    for (size_t i = 0; i < edits.size(); ++i) {
        by += growth(edits[i]);
        if (by < 0) move_run_behind(i, by);
    }
    for (size_t i = edits.size(); i-- != 0;) {
        if (by > 0) move_run_behind(i, by);
        by -= growth(edits[i]);
    }
}

}  // namespace torc
