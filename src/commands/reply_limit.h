// Applies `max-reply-size` to the reply of one command. The functions are thread-safe.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string_view>

#include "commands/command.h"
#include "commands/errors.h"

namespace torc {

/// The bytes that a reply may have behind `used_bytes` of others. Short replies always fit, so each command
/// of a transaction that has used up its room still gets one.
[[gnu::always_inline]] inline size_t room_behind(size_t used_bytes, size_t max_bytes) {
    constexpr size_t kMinBytes = 256;
    return std::max(max_bytes - std::min(max_bytes, used_bytes), kMinBytes);
}

/// The error that replaces a reply which doesn't fit.
inline std::string_view large_reply_error(const CommandSpec& spec) {
    const bool only_reads = (spec.flags & kReadonly) != 0 || (spec.flags & (kWrite | kRunsCommands)) == 0;
    return only_reads ? errors::kReplyTooLarge : errors::kReplyOfWriteTooLarge;
}

}  // namespace torc
