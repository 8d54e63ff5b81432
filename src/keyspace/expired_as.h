// Builds the keyspace event of an expired key.
#pragma once

#include <optional>
#include <string_view>

#include "base/types.h"
#include "engine/format/pages.h"
#include "keyspace/key_news.h"
#include "types/common/read_only_pages.h"
#include "types/hash/hash_value.h"

namespace torc {

/// A hash all of whose fields expire goes with the last of them, unless its key's own time comes first.
/// The change then names the fields, unless they are in pages: see add_expired_fields().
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

/// Returns the pages of a hash whose fields expired_as() has left out.
inline std::optional<PageOwner> pages_of_expired_fields(const KeyChange& change,
                                                        std::string_view record_bytes) {
    if (change.what != KeyChange::What::last_field_expired) return std::nullopt;
    return page_owner(ValueType::hash, record_bytes);
}

/// Adds the names of those fields, in the order of their expiry. This may wait for the disk, but reads no
/// values.
inline void add_expired_fields(KeyChange& change, std::string_view record_bytes, PageSet& pages) {
    constexpr size_t kMaxBytes = 32 << 20;  // the default limit of a subscriber's output buffer
    try {
        change.fields = FieldExpiries(pages, record_bytes).names(kMaxBytes);
    } catch (const ReadOnlyPages::Missing&) {
        change.fields.clear();  // the hash expires even if its pages can't be read
    }
}

}  // namespace torc
