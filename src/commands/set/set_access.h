// Finds and stores sets for commands.
#pragma once

#include <optional>
#include <string_view>

#include "commands/call.h"
#include "commands/lookahead.h"
#include "types/hash/set_value.h"

namespace torc {

/// A set with its key's expiry. A missing key gives an empty set.
struct FoundSet {
    FoundSet() = default;
    /// Lets std::optional construct it in place: moving a set costs as much as searching it.
    FoundSet(const Value& value, PageSet* pages)
        : members(value.bytes, pages), expire_at_ms(value.expire_at_ms), exists(true) {}

    SetValue members{};
    int64_t expire_at_ms = kNoExpiry;
    bool exists = false;
};

/// Returns nothing after replying with WRONGTYPE. Keyspace::look() explains `traces`.
std::optional<FoundSet> find_set(Call& call, std::string_view key,
                                 unsigned traces = Keyspace::kCounted | Keyspace::kUsed);
inline std::optional<FoundSet> find_set_to_change(Call& call, std::string_view key) {
    return find_set(call, key, Keyspace::kUsed);
}

/// For the row of a command whose first argument after the key is a member.
bool prefetch_member(const Lookahead& ahead);

/// Returns the configured limits of the compact encodings.
SetLimits set_limits(Call& call);

/// Stores the set, or deletes the key if it is empty. If it is too large, this replies with an error, changes
/// nothing and returns false.
bool store_set(Call& call, std::string_view key, SetValue& set, int64_t expire_at_ms);
inline bool store_set(Call& call, std::string_view key, FoundSet& found) {
    return store_set(call, key, found.members, found.expire_at_ms);
}

}  // namespace torc
