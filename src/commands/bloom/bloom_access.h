// Finding, creating and storing the Bloom filter of a command's key, which is args[1]. A function that
// returns nothing has replied with an error, and has changed nothing.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "commands/call.h"
#include "commands/server/built_in_modules.h"
#include "rdb/bloom_payload.h"
#include "types/bloom/bloom_filter.h"

namespace torc {

inline constexpr std::string_view kNoSuchBloomFilter = "ERR not found";

struct FoundBloom {
    BloomFilter filter;
    int64_t expire_at_ms = kNoExpiry;
    bool is_changed = false;
    /// Set if `filter` has only the blind additions to this one (Keyspace::open_blind_additions()).
    std::optional<BloomFilter> whole = std::nullopt;
};

/// The filter as it is stored, which may have several parts.
std::optional<BloomFilter> open_bloom(Call& call, const Value& value);
/// The filter in one part. If it had several, it counts as changed.
std::optional<FoundBloom> open_united_bloom(Call& call, const Value& value);
/// As open_united_bloom(), for a command that adds items.
std::optional<FoundBloom> open_bloom_to_add(Call& call, const Value& value);
/// As open_united_bloom(), for a command that reads the filter and fails without it.
std::optional<FoundBloom> find_bloom(Call& call);

/// A filter of this shape whose bits are all clear.
std::optional<FoundBloom> create_bloom(Call& call, const BloomShape& shape);
/// Adds a layer to a full filter that scales. Returns false, without a reply, if it can't grow any further.
bool grow_bloom(Call& call, BloomFilter& filter);
/// Does nothing unless the filter is changed.
void store_bloom(Call& call, FoundBloom& found);
/// Replaces the key's value. Returns false if it has replied with an error instead.
bool restore_bloom(Call& call, const PackedBloom& packed, int64_t expire_at_ms);

}  // namespace torc
