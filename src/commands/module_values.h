// Storing and reading the values of module types (base/types.h). A small one is its key's record. A large one
// is a LargeString of the same bytes, whose parts can be read and changed without the rest.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "commands/keyspace.h"
#include "commands/large_values.h"
#include "types/large_string.h"

namespace torc {

/// Null if the value is not of a module type, or is whole in its record.
inline PageSet* module_pages(Keyspace& keys, std::string_view key, const Value& value) {
    return is_module_type(value.type) ? named_pages(keys, key, value.bytes) : nullptr;
}

/// The bytes of a record, or those of its pages if `pages` isn't null.
inline std::string whole_bytes(std::string_view record, PageSet* pages) {
    if (pages == nullptr) return std::string(record);
    const LargeString bytes(*pages, record);
    return bytes.copy(0, bytes.size());
}

/// Replaces the key's value. The prefix of `bytes` names the type. A cluster chooses by itself when to use
/// pages.
inline void put_module_value(Keyspace& keys, std::string_view key, std::string_view bytes,
                             int64_t expire_at_ms) {
    const ValueType type = type_by_layout(bytes);
    PageSet* const pages = bytes.size() > LargeString::kMaxInRecord ? pages_of_value(keys, key, {}) : nullptr;
    if (pages == nullptr) return keys.put(key, type, bytes, expire_at_ms);
    LargeString paged = LargeString::of_type(*pages, type);
    paged.write(0, bytes);
    keys.put(key, type, paged.record(), expire_at_ms);
}

}  // namespace torc
