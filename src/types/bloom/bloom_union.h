// Makes one Bloom filter of several that were changed concurrently. The result has every item of each.
//
// Two layers of the same size and hashes are combined with OR, unless that would give more false positives
// than the layer allows and than the two give side by side. That happens if both sides of a partition have
// filled it with different items. Such layers, and layers that have no counterpart, are all kept. So each
// side adds at most its own error rate.
//
// The number of items in a combined layer is estimated from its set bits (Swamidass and Baldi 2007).
#pragma once

#include <cstdint>
#include <optional>

#include "types/bloom/bloom_filter.h"

namespace torc {

/// The highest `max-entry-size`.
inline constexpr uint64_t kMaxUnitedBloomBytes = uint64_t{512} << 20;

/// Returns a filter of one part that owns its bytes. It scales if any part does. If it would exceed
/// `max_bytes`, layers of the same size are combined whatever that does to the error rate. Returns nothing
/// if the parts have more than BloomShape::kMaxLayers different layers.
std::optional<BloomFilter> unite_bloom_parts(const BloomFilter& raced,
                                             uint64_t max_bytes = kMaxUnitedBloomBytes);

}  // namespace torc
