// Looks at keys that must hold strings, with the replies that all string commands share when they don't.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "commands/call.h"
#include "commands/entry_limit.h"
#include "commands/errors.h"
#include "commands/string/string_encoding.h"
#include "resp/number.h"

namespace torc {

/// A string, or no key at all.
struct FoundString {
    bool exists = false;
    std::string_view bytes;
    int64_t expire_at_ms = kNoExpiry;
};

/// Null when the key holds another type: the error has been replied.
inline std::optional<FoundString> look_at_string(Call& call, std::string_view key, unsigned traces) {
    const auto value = call.keys.look(key, traces);
    if (!value) return FoundString{};
    if (value->type != ValueType::string) return call.refuse(errors::kWrongType);
    return FoundString{true, value->bytes, value->expire_at_ms};
}

/// For a command that reads the string,
inline std::optional<FoundString> find_string(Call& call, std::string_view key) {
    return look_at_string(call, key, Keyspace::kCounted | Keyspace::kUsed);
}
/// and for one that changes it, whose look isn't counted as a hit or a miss.
inline std::optional<FoundString> find_string_to_change(Call& call, std::string_view key) {
    return look_at_string(call, key, Keyspace::kUsed);
}

/// Stores a string that isn't the client's word as it came: OBJECT ENCODING tells it apart.
inline void store_edited(Call& call, std::string_view key, std::string_view bytes, int64_t expire_at_ms) {
    call.keys.put(key, ValueType::string, bytes, expire_at_ms);
    if (bytes.size() <= kMostEmbedded) call.keys.mark_edited(key);
}
/// The bytes of an existing string, to be changed in place. What was found before is no longer to be read.
inline std::span<char> edit_string(Call& call, std::string_view key, const FoundString& found) {
    if (found.bytes.size() <= kMostEmbedded) call.keys.mark_edited(key);
    return call.keys.edit(key);
}

/// Null when the word is no integer: the error has been replied.
inline std::optional<int64_t> integer_argument(Call& call, std::string_view word,
                                               std::string_view error = errors::kNotInteger) {
    const auto value = parse_integer(word);
    if (!value) call.reply.error(error);
    return value;
}

/// False, with the error replied, when `more` bytes may not be written from `at` on into a string of `size` bytes.
inline bool may_grow(Call& call, uint64_t size, uint64_t at, uint64_t more) {
    const auto most = static_cast<uint64_t>(call.max_string_bytes);
    if (more <= most && at <= most - more) return entry_fits(call, at + more, size);
    return refuse_with(call, "ERR string exceeds maximum allowed size (proto-max-bulk-len)");
}

}  // namespace torc
