// Looks at keys that must hold sorted sets, and stores them, with the replies that all their commands share.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "commands/call.h"
#include "types/zset/zset_value.h"

namespace torc {

/// A sorted set; an empty one where there's no key.
struct FoundZset {
    FoundZset() = default;
    FoundZset(std::string_view record, PageSet* pages, int64_t expiry_ms)
        : value(record, pages), expire_at_ms(expiry_ms), exists(true) {}

    ZsetValue value;
    int64_t expire_at_ms = kNoExpiry;
    bool exists = false;
};

/// Null when the key holds another type: the error has been replied.
std::optional<FoundZset> find_zset(Call& call, std::string_view key,
                                   unsigned traces = Keyspace::kCounted | Keyspace::kUsed);
/// For commands that change it: their look is no hit or miss.
inline std::optional<FoundZset> find_zset_to_change(Call& call, std::string_view key) {
    return find_zset(call, key, Keyspace::kUsed);
}

/// Puts the changed value back, or deletes the key when nothing is left. False when it has become too large
/// to keep: the error has been replied, and the key is as it was. `incremented`: see
/// Keyspace::put_incremented.
bool store_zset(Call& call, std::string_view key, ZsetValue& value, int64_t expire_at_ms,
                std::optional<std::string_view> incremented = {});

/// A score or a weight as an argument; null when it's no number.
std::optional<double> parse_score(std::string_view word);

}  // namespace torc
