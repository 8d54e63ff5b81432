#include "rdb/portable_payload.h"

#include <algorithm>

#include "base/bytes/coding.h"
#include "base/hashing/crc64.h"
#include "rdb/dump_payload.h"
#include "rdb/payload_codec.h"

namespace torc {
namespace {

bool is_hash_to_convert(std::string_view value) {
    if (value.empty()) return false;
    const auto type = static_cast<PayloadType>(value.front());
    return type == PayloadType::hash_with_absolute_expiry ||
           type == PayloadType::hash_listpack_with_absolute_expiry;
}

std::string dump_restored_hash(const RestoredValue& hash, bool with_field_expiry) {
    CollectionView view;
    view.type = ValueType::hash;
    view.elements.assign(hash.elements.begin(), hash.elements.end());
    if (with_field_expiry) view.fields_expire_at = hash.fields_expire_at;
    return dump_collection(view, false);
}

std::string converted_hash(std::string value, RdbDialect dialect) {
    append_le(value, dialect == RdbDialect::valkey ? kValkeyRdbVersion : kNewestRedisRdbVersion);
    append_le(value, crc64(value));
    const auto hash = read_payload(value);
    if (!hash) return value;
    const bool expires =
        std::ranges::any_of(hash->fields_expire_at, [](int64_t at_ms) { return at_ms != kNoExpiry; });
    return dump_restored_hash(*hash, expires);
}

}  // namespace

std::string portable_payload(std::string value, RdbDialect dialect) {
    if (is_hash_to_convert(value)) return converted_hash(std::move(value), dialect);
    append_payload_footer(value);
    return value;
}

std::string portable_payload(std::string_view payload) {
    if (payload.size() < kPayloadFooterBytes) return std::string(payload);
    return portable_payload(std::string(payload.substr(0, payload.size() - kPayloadFooterBytes)),
                            dialect_of_payload(payload));
}

bool has_field_expiry(std::string_view payload) {
    if (payload.empty()) return false;
    const auto type = static_cast<PayloadType>(payload.front());
    return type == PayloadType::hash_with_expiry || type == PayloadType::hash_listpack_with_expiry;
}

std::string without_field_expiry(std::string payload) {
    if (!has_field_expiry(payload)) return payload;
    const auto value = read_payload(payload);
    if (!value) return payload;
    return dump_restored_hash(*value, false);
}

}  // namespace torc
