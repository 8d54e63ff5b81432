// The size limit of a collection. A command checks it before its first change.
#pragma once

#include <cstdint>
#include <string_view>

#include "commands/call.h"

namespace torc {

/// Checks that a key may hold so many bytes. Returns false after replying with an error.
inline bool collection_fits(Call& call, uint64_t bytes) {
    if (__builtin_expect(bytes <= static_cast<uint64_t>(call.max_collection_bytes), 1)) return true;
    return refuse_with(call, "ERR value exceeds maximum allowed size (proto-max-bulk-len)");
}

}  // namespace torc
