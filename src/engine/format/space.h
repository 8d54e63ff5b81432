// A space holds the keys of a physical database, or the pages of its large values (pages.h).
#pragma once

#include <cstdint>

#include "base/types.h"

namespace torc {

/// 0 .. 255: the keys of that physical database; kPagesOf + it: the pages.
using SpaceId = uint16_t;

inline constexpr SpaceId kPagesOf = 256;
inline constexpr SpaceId pages_of(SpaceId db) {
    return static_cast<SpaceId>(db | kPagesOf);
}
inline constexpr bool holds_pages(SpaceId space) {
    return (space & kPagesOf) != 0;
}

}  // namespace torc
