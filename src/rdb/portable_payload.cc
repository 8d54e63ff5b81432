#include "rdb/portable_payload.h"

#include <algorithm>

#include "base/bytes/coding.h"
#include "base/hashing/crc64.h"
#include "rdb/back_lengths.h"
#include "rdb/dump_payload.h"
#include "rdb/module_data.h"
#include "rdb/payload_codec.h"

namespace torc {
namespace {

bool is_to_convert(std::string_view value, RdbDialect dialect) {
    PayloadReader in(value);
    const auto type = static_cast<PayloadType>(read_payload_type(in, dialect));
    return type == PayloadType::hash_with_absolute_expiry ||
           type == PayloadType::hash_listpack_with_absolute_expiry ||
           (type >= PayloadType::template_hash_listpack && type <= PayloadType::set_with_expiry);
}

/// For a hash or a set.
std::string dump_restored(const RestoredValue& value, bool with_field_expiry) {
    CollectionView view;
    view.type = value.type;
    view.elements.assign(value.elements.begin(), value.elements.end());
    if (with_field_expiry) view.fields_expire_at = value.fields_expire_at;
    return dump_collection(view, false);
}

std::string converted(std::string payload, RdbDialect dialect) {
    append_le(payload, newest_rdb_version(dialect));
    append_le(payload, crc64(payload));
    const auto value = read_payload(payload);
    if (!value) return payload;
    if (value->type == ValueType::string) return dump_string(value->bytes, true);
    const bool expires =
        std::ranges::any_of(value->fields_expire_at, [](int64_t at_ms) { return at_ms != kNoExpiry; });
    return dump_restored(*value, expires);
}

}  // namespace

std::string portable_payload(std::string value, RdbDialect dialect) {
    if (is_to_convert(value, dialect)) return converted(std::move(value), dialect);
    append_payload_footer(value);
    return with_back_lengths(value, BackLengths::usual).value_or(std::move(value));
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
    return dump_restored(*value, false);
}

}  // namespace torc
