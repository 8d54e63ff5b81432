// Finds the end of a value in an RDB file without decoding it.
#pragma once

#include <string>
#include <string_view>

#include "rdb/payload_codec.h"
#include "rdb/rdb_dialect.h"

namespace torc {

/// Torc can skip arrays, but not store them.
inline constexpr uint8_t kArrayType = 28;

/// False for types of servers that are newer than Redis 8.8 and Valkey 9.1.
bool is_known_type(uint8_t type, RdbDialect dialect);

/// Leaves `in` behind the value whose type has been read. False: malformed, or an unknown type.
bool pass_value(PayloadReader& in, uint8_t type, RdbDialect dialect = RdbDialect::redis);

/// "array", or the name of a module's type; empty for the types that Torc has.
std::string lacking_type_name(uint8_t type, std::string_view value);

}  // namespace torc
