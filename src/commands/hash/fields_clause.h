// Finds `FIELDS count field [field ...]` among a command's arguments. Options may stand before it and behind
// it. `step` is the number of words per field: 2 where each has a value.
#pragma once

#include <algorithm>
#include <string_view>

#include "commands/call.h"
#include "commands/effects/key_events.h"
#include "commands/hash/hash_replication.h"
#include "commands/keys/expiry_argument.h"
#include "resp/number.h"

namespace torc {

/// A clause whose count is missing or too high reaches to the end of the arguments.
inline FieldPlaces find_fields(Args args, size_t step) {
    size_t keyword = 2;
    while (keyword < args.size() && !word_is(args[keyword], "fields")) ++keyword;
    const size_t first = std::min(keyword + 2, args.size());
    const auto count = first < args.size() ? parse_integer(args[first - 1]) : std::nullopt;
    const bool fits = count && *count > 0 && static_cast<uint64_t>(*count) <= (args.size() - first) / step;
    return {
        .first = first, .step = step, .end = fits ? first + static_cast<size_t>(*count) * step : args.size()};
}

/// True if a word behind the key and outside the fields passes the test.
inline bool has_option(Args args, size_t step, const auto& test) {
    const FieldPlaces fields = find_fields(args, step);
    return std::ranges::any_of(args.first(fields.first).subspan(2), test) ||
           std::ranges::any_of(args.subspan(fields.end), test);
}

}  // namespace torc
