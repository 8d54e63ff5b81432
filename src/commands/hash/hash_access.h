// Finds and stores hashes for commands.
#pragma once

#include <optional>
#include <string_view>

#include "commands/call.h"
#include "commands/hash/hash_replication.h"
#include "commands/lookahead.h"
#include "types/hash/hash_value.h"

namespace torc {

/// A hash with its key's expiry. A missing key gives an empty hash.
struct FoundHash {
    /// Lets std::optional construct it in place: moving a hash costs as much as searching it.
    FoundHash(const Value& value, int64_t now_ms, PageSet* pages)
        : fields(value.bytes, now_ms, pages), expire_at_ms(value.expire_at_ms) {}

    HashValue fields;
    int64_t expire_at_ms;
};

/// Returns nothing after replying with WRONGTYPE. Keyspace::look() explains `traces`.
std::optional<FoundHash> find_hash(Call& call, std::string_view key,
                                   unsigned traces = Keyspace::kCounted | Keyspace::kUsed);
inline std::optional<FoundHash> find_hash_to_change(Call& call, std::string_view key) {
    return find_hash(call, key, Keyspace::kUsed);
}

/// For the row of a command whose first argument after the key is a field's name.
bool prefetch_field(const Lookahead& ahead);

/// Sets a field and updates the encoding as Redis would. Returns true if the field is new.
bool put_field(Call& call, HashValue& hash, std::string_view name, std::string_view value,
               int64_t expire_at_ms = kNoExpiry);

/// As put_field(), and the command's event names the field.
inline bool set_field(Call& call, HashValue& hash, std::string_view name, std::string_view value,
                      int64_t expire_at_ms = kNoExpiry) {
    call.keys.note_changed_field(name);
    return put_field(call, hash, name, value, expire_at_ms);
}

/// Stores the hash, or deletes the key if it is empty. If it is too large, this replies with an error,
/// changes nothing and returns false. Keyspace::put_incremented() explains `incremented`.
bool store_hash(Call& call, std::string_view key, HashValue& hash, int64_t expire_at_ms,
                std::optional<std::string_view> incremented = {});
inline bool store_hash(Call& call, std::string_view key, FoundHash& found) {
    return store_hash(call, key, found.fields, found.expire_at_ms);
}
/// Stores the hash of a command that has already replied. An error replaces the reply from `mark` on.
void store_hash_after_reply(Call& call, std::string_view key, FoundHash& found, FieldChange change,
                            size_t mark);

}  // namespace torc
