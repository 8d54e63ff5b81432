// The count of HRANDFIELD, SRANDMEMBER and ZRANDMEMBER. A positive one asks for distinct elements, and a
// negative one allows repeats.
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

/// Returns nothing after replying with an error.
inline std::optional<int64_t> random_count_argument(Call& call, std::string_view word) {
    const auto count = parse_integer(word);
    if (!count) return call.refuse(errors::kNotInteger);
    if (*count == std::numeric_limits<int64_t>::min())
        return call.refuse(
            "ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807");
    return count;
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

/// Calls visit(positions) until `count` elements are chosen. A negative count is served in bounded batches
/// while `reply` has room. Each position must add at least one string to the reply.
template <class Visit>
void choose_places(ReplyWriter& reply, Rng& rng, uint64_t size, int64_t count, const Visit& visit) {
    if (count >= 0) return visit(distinct_places(rng, size, std::min(static_cast<uint64_t>(count), size)));
    constexpr uint64_t kShortestString = 6;  // $0, CR LF, CR LF
    if (static_cast<uint64_t>(-count) > reply.room() / kShortestString) reply.overflow();
    const uint64_t max_at_once = std::max<uint64_t>(size, 1024);
    for (auto left = static_cast<uint64_t>(-count); left != 0 && !reply.overflowed();) {
        const uint64_t now = std::min(left, max_at_once);
        visit(random_places(rng, size, now));
        left -= now;
    }
}

}  // namespace torc
