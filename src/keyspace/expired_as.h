// What listeners are told of a key whose time has passed.
#pragma once

#include <string_view>

#include "base/types.h"
#include "keyspace/key_news.h"
#include "types/hash/hash_value.h"

namespace torc {

/// A hash all of whose fields expire goes with the last of them, unless its key's own time comes first.
/// The change then names the fields, unless they are in pages, which may be on disk.
inline KeyChange expired_as(DbId db, std::string_view key, ValueType type, std::string_view record_bytes,
                            int64_t expire_at_ms) {
    KeyChange change{KeyChange::What::expired, db, std::string(key)};
    const auto end = type == ValueType::hash && !record_bytes.empty() ? hash_end(record_bytes) : std::nullopt;
    if (!end || end->last_field_ms != expire_at_ms) return change;
    change.what = KeyChange::What::last_field_expired;
    if (!names_pages(record_bytes))
        HashValue(record_bytes).walk([&](const HashField& field) { change.fields.emplace_back(field.name); });
    return change;
}

}  // namespace torc
