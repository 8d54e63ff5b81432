// Strings whose parts are read and changed without the rest (types/large_string.h).
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "commands/call.h"
#include "commands/large_values.h"
#include "types/large_string.h"

namespace torc {

struct StringInParts {
    LargeString text;
    int64_t expire_at_ms = kNoExpiry;
};

/// Null when the key holds no such string. A string in one page is read and replaced like a plain one.
inline std::optional<StringInParts> find_in_parts(Call& call, std::string_view key, unsigned traces) {
    const auto value = call.keys.look(key, kInParts);
    if (!value || value->type != kLargeString || LargeString::is_in_one_page(value->bytes))
        return std::nullopt;
    call.keys.look(key, traces | kInParts);
    return StringInParts{LargeString(*pages_of_value(call.keys, key, value->bytes), value->bytes),
                         value->expire_at_ms};
}

inline void store_in_parts(Call& call, std::string_view key, const StringInParts& string) {
    call.keys.put(key, kLargeString, string.text.record(), string.expire_at_ms);
}

/// Moves a string into pages and writes to it. Returns false, with nothing done, if it should stay one
/// record.
inline bool write_in_parts(Call& call, std::string_view key, std::string_view old, int64_t expire_at_ms,
                           uint64_t at, std::string_view bytes) {
    if (old.size() <= LargeString::kMaxInRecord && at + bytes.size() <= LargeString::kMaxInRecord)
        return false;
    PageSet* const pages = pages_of_value(call.keys, key, {});
    if (pages == nullptr) return false;
    StringInParts string{LargeString(*pages), expire_at_ms};
    string.text.write(0, old);
    string.text.reserve(key, at);
    string.text.write(at, bytes);
    store_in_parts(call, key, string);
    return true;
}

}  // namespace torc
