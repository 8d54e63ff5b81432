// A slot's number as an argument.
#pragma once

#include <optional>
#include <string_view>

#include "base/types.h"
#include "commands/call.h"
#include "resp/number.h"

namespace torc {

/// Returns nothing, and replies with the error, if the word is no slot.
inline std::optional<SlotId> slot_argument(Call& call, std::string_view word) {
    const auto slot = parse_integer(word);
    if (slot && *slot >= 0 && *slot < static_cast<int64_t>(kSlots)) return static_cast<SlotId>(*slot);
    return call.refuse("ERR Invalid or out of range slot");
}

}  // namespace torc
