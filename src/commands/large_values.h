// The part of a keyspace that deals with paged values: opening their pages, and moving or copying them.
#pragma once

#include <optional>
#include <string_view>

#include "commands/keyspace.h"
#include "types/common/page_set.h"
#include "types/large_string.h"

namespace torc {

class LargeValues {
  public:
    virtual ~LargeValues() = default;

    /// Returns the pages that `record` names, or else new ones, which the stored value must then name.
    /// Returns null if the value has to stay one record. The pages are valid until the command ends.
    virtual PageSet* pages(std::string_view key, std::string_view record) = 0;
    /// See prepare_put() below. `record` names pages.
    virtual void prepare_put(std::string_view /*key*/, std::string_view /*record*/,
                             int64_t /*expire_at_ms*/) {}
    /// Renames an existing key with its expiry, and replaces any value of `to`.
    virtual void rename(std::string_view from, std::string_view to) = 0;
    /// Copies an existing key with its expiry to `target`, a database of the same node.
    virtual void copy(std::string_view from, Keyspace& target, std::string_view to) = 0;
    /// Moves the key to another database, in which it doesn't exist. Returns false, with nothing done, if the
    /// caller has to copy it.
    virtual bool move(std::string_view /*key*/, Keyspace& /*target*/) { return false; }
    /// Comes before Keyspace::flush(), and copies the pages that move() has left in this database.
    /// `flushes_all`: the command flushes every database. Returns nothing while Keyspace::unfinished().
    virtual std::optional<Result<void>> prepare_flush(bool /*flushes_all*/) { return Result<void>(); }
};

inline PageSet* pages_of_value(Keyspace& keys, std::string_view key, std::string_view record) {
    LargeValues* const large = keys.large_values();
    return large == nullptr ? nullptr : large->pages(key, record);
}

/// Returns the pages that the record names, or null. It never creates any.
inline PageSet* named_pages(Keyspace& keys, std::string_view key, std::string_view record) {
    return names_pages(record) ? pages_of_value(keys, key, record) : nullptr;
}

/// Does the part of a collection's Keyspace::put() that reads pages. Any such read may end the
/// command, which is undone only if it has stored no key yet. So a command that stores several keys first
/// prepares all but the first. It must then put exactly these records.
inline void prepare_put(Keyspace& keys, std::string_view key, std::string_view record, int64_t expire_at_ms) {
    if (names_pages(record)) keys.large_values()->prepare_put(key, record, expire_at_ms);
}

/// As Keyspace::look(), for a command that doesn't use the bytes: it reads no page of a string.
inline std::optional<Value> look_without_bytes(Keyspace& keys, std::string_view key, unsigned traces) {
    auto value = keys.look(key, traces | kInParts);
    if (value && value->type == kLargeString) value = Value{ValueType::string, {}, value->expire_at_ms};
    return value;
}
inline bool has_key(Keyspace& keys, std::string_view key, unsigned traces = Keyspace::kNoTrace) {
    return keys.look(key, traces | kInParts).has_value();
}

/// For RENAME, COPY and MOVE.
inline void copy_value(Keyspace& keys, std::string_view from, Keyspace& target, std::string_view to) {
    if (LargeValues* const large = keys.large_values()) return large->copy(from, target, to);
    const auto value = keys.peek(from);
    target.put(to, value->type, value->bytes, value->expire_at_ms);
}
inline void rename_value(Keyspace& keys, std::string_view from, std::string_view to) {
    if (LargeValues* const large = keys.large_values()) return large->rename(from, to);
    copy_value(keys, from, keys, to);
    keys.erase(from);
}
inline void move_value(Keyspace& keys, std::string_view key, Keyspace& target) {
    if (LargeValues* const large = keys.large_values(); large != nullptr && large->move(key, target)) return;
    copy_value(keys, key, target, key);
    keys.erase(key);
}

}  // namespace torc
