// max-entry-size for values that a command computes. The dispatcher has checked the arguments already.
#pragma once

#include <cstdint>

#include "commands/call.h"
#include "commands/errors.h"

namespace torc {

/// False, with the error replied, when a value of `old_bytes` may not become one of `bytes`. A value that was
/// stored under a higher limit may still be changed, but not grow. To be asked before the first change.
inline bool entry_fits(Call& call, uint64_t bytes, uint64_t old_bytes = 0) {
    if (bytes <= static_cast<uint64_t>(call.max_entry_bytes) || bytes <= old_bytes) return true;
    return refuse_with(call, errors::kEntryTooLarge);
}

}  // namespace torc
