#include "export/stored_value.h"

#include "commands/keys/collection_payload.h"
#include "repl/paged/paged_cell.h"
#include "types/hash/hash_value.h"
#include "types/large_string.h"
#include "types/table/type_table.h"

namespace torc {
namespace {

/// The record of a hash expires with its last field, so the key's own expiry is kept in the value.
int64_t expiry_of(const StoredKey& key) {
    if (key.expire_at_ms != kNoExpiry && key.type == ValueType::hash)
        if (const auto end = hash_end(key.value)) return end->key_expire_at_ms;
    return key.expire_at_ms;
}

}  // namespace

ShownValue::ShownValue(const CellView& cell, PageSet* all_pages)
    : key_{.type = cell.type(), .value = cell.value(scratch_), .expire_at_ms = cell.expire_at_ms()} {
    if (all_pages == nullptr) return;
    pages_.emplace(CellPages(*all_pages).elements);
    if (key_.type == ValueType::string) key_.type = kLargeString;
}

std::optional<DumpedKey> dump_stored(const StoredKey& key, PageSet* pages, int64_t now_ms, bool compress) {
    if (!has_type_row(key.type)) return std::nullopt;
    try {
        const Value value{key.type, key.value, key.expire_at_ms};
        return DumpedKey{dump_value(value, pages, now_ms, compress), expiry_of(key)};
    } catch (const ReadOnlyPages::Missing&) {
        return std::nullopt;
    }
}

}  // namespace torc
