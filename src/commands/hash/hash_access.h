// How commands get at a key that must hold a hash, and put it back.
#pragma once

#include <optional>
#include <string_view>

#include "commands/call.h"
#include "commands/lookahead.h"
#include "types/hash/hash_value.h"

namespace torc {

/// A hash with its key's expiry. No key at all: an empty one.
struct FoundHash {
    /// Lets std::optional construct it in place: moving a hash costs as much as searching it.
    FoundHash(const Value& value, int64_t now_ms, PageSet* pages)
        : fields(value.bytes, now_ms, pages), expire_at_ms(value.expire_at_ms) {}

    HashValue fields;
    int64_t expire_at_ms;
};

/// `traces`: see Keyspace::look. Null when the key holds another type: the error has been replied.
std::optional<FoundHash> find_hash(Call& call, std::string_view key,
                                   unsigned traces = Keyspace::kCounted | Keyspace::kUsed);
inline std::optional<FoundHash> find_hash_to_change(Call& call, std::string_view key) {
    return find_hash(call, key, Keyspace::kUsed);
}

/// For the row of a command whose first argument after the key is a field's name.
bool prefetch_field(const Lookahead& ahead);

/// Puts a field into the hash, which then tells its encoding as redis-server would. True when it's new.
bool put_field(Call& call, HashValue& hash, std::string_view name, std::string_view value,
               int64_t expire_at_ms = kNoExpiry);

/// As put_field(), and the command's event names the field.
inline bool set_field(Call& call, HashValue& hash, std::string_view name, std::string_view value,
                      int64_t expire_at_ms = kNoExpiry) {
    call.keys.note_changed_field(name);
    return put_field(call, hash, name, value, expire_at_ms);
}

/// Makes the changed hash the key's value; without fields the key goes. False, with the error replied and
/// nothing changed, when it has grown too large. `incremented`: see Keyspace::put_incremented.
bool store_hash(Call& call, std::string_view key, HashValue& hash, int64_t expire_at_ms,
                std::optional<std::string_view> incremented = {});
inline bool store_hash(Call& call, std::string_view key, FoundHash& found) {
    return store_hash(call, key, found.fields, found.expire_at_ms);
}
/// For a command that has replied while it changed the hash: an error takes the place of what was written
/// since `mark`.
void store_hash_after_reply(Call& call, std::string_view key, FoundHash& found, size_t mark);

}  // namespace torc
