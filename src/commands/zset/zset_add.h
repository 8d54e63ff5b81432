// The core of ZADD, which GEOADD and the moves use too.
#pragma once

#include <span>

#include "commands/call.h"
#include "types/zset/zset_value.h"

namespace torc {

struct AddOptions {
    bool only_new = false, only_present = false;     // NX, XX
    bool only_greater = false, only_less = false;    // GT, LT
    bool count_changed = false, increments = false;  // CH, INCR: of one element
};

/// Gives the members these scores, and adds those that are missing. They are no views into `value`.
/// Returns false if that changes nothing.
bool put_members(ZsetValue& value, std::span<const ZsetElement> members);

/// Adds to the sorted set at args[1], and replies.
void add_to_zset(Call& call, const AddOptions& options, std::span<const ZsetElement> added);

}  // namespace torc
