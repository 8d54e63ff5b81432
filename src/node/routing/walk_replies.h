// Combines the replies of several nodes to SCAN and to INFO. In both, the first reply is a valid answer by
// itself, and is returned unchanged if any reply is an error or malformed.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include "cluster/wire/colocation.h"

namespace torc {

/// The first reply is that of the cursor's node, whose slots are expected to end at `first_slot`. The others
/// together have scanned the slots [first_slot, end_slot). The result goes up to the lowest cursor at which a
/// node has stopped, and leaves out the keys beyond it.
std::string combine_scans(std::span<const std::string_view> replies, uint64_t first_slot, uint64_t end_slot,
                          const Colocation& colocation);

/// The first reply is this node's INFO. Its keyspace section is replaced by the sum of those in the others.
/// Their `avg_ttl` is weighted by `expires`.
std::string combine_key_counts(std::span<const std::string_view> replies);

}  // namespace torc
