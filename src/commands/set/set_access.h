// How commands get at a key that must hold a set, and put it back.
#pragma once

#include <optional>
#include <string_view>

#include "commands/call.h"
#include "commands/lookahead.h"
#include "types/hash/set_value.h"

namespace torc {

/// A set with its key's expiry. No key at all: an empty one.
struct FoundSet {
    FoundSet() = default;
    /// Lets std::optional construct it in place: moving a set costs as much as searching it.
    FoundSet(const Value& value, PageSet* pages)
        : members(value.bytes, pages), expire_at_ms(value.expire_at_ms), exists(true) {}

    SetValue members{};
    int64_t expire_at_ms = kNoExpiry;
    bool exists = false;
};

/// `traces`: see Keyspace::look. Null when the key holds another type: the error has been replied.
std::optional<FoundSet> find_set(Call& call, std::string_view key,
                                 unsigned traces = Keyspace::kCounted | Keyspace::kUsed);
inline std::optional<FoundSet> find_set_to_change(Call& call, std::string_view key) {
    return find_set(call, key, Keyspace::kUsed);
}

/// For the row of a command whose first argument after the key is a member.
bool prefetch_member(const Lookahead& ahead);

/// As the configuration has them now.
SetLimits set_limits(Call& call);

/// Makes the changed set the key's value; without members the key goes. False, with the error replied and
/// nothing changed, when it has grown too large.
bool store_set(Call& call, std::string_view key, SetValue& set, int64_t expire_at_ms);
inline bool store_set(Call& call, std::string_view key, FoundSet& found) {
    return store_set(call, key, found.members, found.expire_at_ms);
}

}  // namespace torc
