// The functions of engine/format/key_ttl.h for a record in memory. The caller holds the shard's lock.
#pragma once

#include "engine/format/key_ttl.h"
#include "engine/index/record.h"

namespace torc {

inline int64_t key_ttl_at_ms(const Record& record) {
    return key_ttl_at_ms(record.type(), record.value(), record.expire_at_ms());
}

inline bool expires_by_fields(const Record& record) {
    return record.type() == ValueType::hash &&
           expires_by_fields(ValueType::hash, record.value(), record.expire_at_ms());
}

inline int64_t first_expiry_ms(const Record& record) {
    if (record.type() != ValueType::hash) return record.expire_at_ms();
    return first_expiry_ms(ValueType::hash, record.value(), record.expire_at_ms());
}

}  // namespace torc
