// The count of HRANDFIELD and SRANDMEMBER: positive asks for different elements, negative for draws that may
// repeat.
#pragma once

#include <algorithm>
#include <cstdint>
#include <limits>
#include <optional>
#include <string_view>
#include <vector>

#include "commands/call.h"
#include "commands/errors.h"
#include "resp/number.h"
#include "types/random_places.h"

namespace torc {

/// Null when the word is no such count: the error has been replied.
inline std::optional<int64_t> random_count_argument(Call& call, std::string_view word) {
    const auto count = parse_integer(word);
    if (!count)
        call.reply.error(errors::kNotInteger);
    else if (*count == std::numeric_limits<int64_t>::min())
        call.reply.error(
            "ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807");
    else
        return count;
    return std::nullopt;
}

/// Parses `count [WITHVALUES]` of HRANDFIELD or `count [WITHSCORES]` of ZRANDMEMBER. Returns nothing after
/// replying with an error.
inline std::optional<int64_t> random_count_with_option(Call& call, std::string_view option) {
    const auto count = random_count_argument(call, call.args[2]);
    if (!count || call.args.size() == 3) return count;
    if (call.args.size() > 4 || !word_is(call.args[3], option)) return call.refuse(errors::kSyntax);
    constexpr int64_t kMaxPairs = std::numeric_limits<int64_t>::max() / 2;
    if (*count > kMaxPairs || *count < -kMaxPairs) return call.refuse("ERR value is out of range");
    return count;
}

/// Calls visit(places) until all that `count` asks for were chosen; for repeated ones in parts of bounded
/// size, and no longer than `reply` has room. Each place makes at least one string of the reply.
template <class Visit>
void choose_places(ReplyWriter& reply, Rng& rng, uint64_t size, int64_t count, const Visit& visit) {
    if (count >= 0) return visit(distinct_places(rng, size, std::min(static_cast<uint64_t>(count), size)));
    constexpr uint64_t kShortestString = 6;  // $0, CR LF, CR LF
    if (static_cast<uint64_t>(-count) > reply.room() / kShortestString) reply.overflow();
    const uint64_t most_at_once = std::max<uint64_t>(size, 1024);
    for (auto left = static_cast<uint64_t>(-count); left != 0 && !reply.overflowed();) {
        const uint64_t now = std::min(left, most_at_once);
        visit(random_places(rng, size, now));
        left -= now;
    }
}

}  // namespace torc
