// A key's own TTL, as opposed to the time at which its record expires.
//
// The record of a hash whose fields all expire goes with the last of them, so it has an expiry even if its
// key has no TTL. Only a key's own TTL makes it a candidate of the volatile-* policies, or counts in INFO.
// The hash keeps that TTL and its first field's time in its first bytes (types/hash/hash_value.h), and the
// engine reads only those.
//
// Pure functions: any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/bytes/coding.h"
#include "base/types.h"

namespace torc {

/// When the key expires by its own TTL, in ms since 1970; kNoExpiry: it has none.
inline int64_t key_ttl_at_ms(ValueType type, std::string_view value, int64_t record_expire_at_ms) {
    constexpr uint8_t kFieldsExpire = 4;  // of the layout byte
    constexpr size_t kLastFieldAt = 13, kKeyTtlAt = 21, kHeaderBytes = 29;
    if (type != ValueType::hash || record_expire_at_ms == kNoExpiry || value.size() < kHeaderBytes ||
        (static_cast<uint8_t>(value[0]) & kFieldsExpire) == 0 ||
        load_le<int64_t>(value.data() + kLastFieldAt) == kNoExpiry)
        return record_expire_at_ms;
    return load_le<int64_t>(value.data() + kKeyTtlAt);
}

/// Whether the record expires although its key has no TTL.
inline bool expires_by_fields(ValueType type, std::string_view value, int64_t record_expire_at_ms) {
    return record_expire_at_ms != kNoExpiry && key_ttl_at_ms(type, value, record_expire_at_ms) == kNoExpiry;
}

/// When the first field of a hash expires, in ms since 1970; kNoExpiry: none does, or it's no hash.
inline int64_t first_field_expiry_ms(ValueType type, std::string_view value) {
    constexpr uint8_t kPaged = 1, kFieldsExpire = 4;  // of the layout byte
    constexpr size_t kInRecordAt = 5, kInPagedAt = 29;
    if (type != ValueType::hash || value.empty() || (static_cast<uint8_t>(value[0]) & kFieldsExpire) == 0)
        return kNoExpiry;
    const size_t at = (static_cast<uint8_t>(value[0]) & kPaged) != 0 ? kInPagedAt : kInRecordAt;
    const int64_t first_ms = value.size() < at + 8 ? INT64_MAX : load_le<int64_t>(value.data() + at);
    return first_ms == INT64_MAX ? kNoExpiry : first_ms;
}

/// When the record or one of its fields expires, whichever comes first; kNoExpiry: never.
inline int64_t first_expiry_ms(ValueType type, std::string_view value, int64_t record_expire_at_ms) {
    const int64_t field_ms = first_field_expiry_ms(type, value);
    if (field_ms == kNoExpiry) return record_expire_at_ms;
    return record_expire_at_ms == kNoExpiry || field_ms < record_expire_at_ms ? field_ms
                                                                              : record_expire_at_ms;
}

}  // namespace torc
