// Turns values into DUMP payloads, and stores the collections that RESTORE has read.
#pragma once

#include <string>
#include <string_view>

#include "commands/call.h"
#include "rdb/dump_payload.h"
#include "types/common/page_set.h"

namespace torc {

/// The value as a payload that an RDB file can take. `pages`: those that its record names. Fields of a hash
/// that have expired by `now_ms` are left out.
std::string dump_value(const Value& value, PageSet* pages, int64_t now_ms, bool compress);
/// The reply of DUMP for the key's value.
std::string dump_key(Call& call, std::string_view key, const Value& value);

/// Stores the collection in the encoding that its commands would give it. A hash whose fields have all
/// expired leaves no key. Returns false if it has replied with an error instead.
bool put_collection(Call& call, std::string_view key, const RestoredValue& value, int64_t expire_at_ms);

}  // namespace torc
