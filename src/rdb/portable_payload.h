// Turns a value that any Redis or Valkey wrote into a DUMP payload that older servers take too: the footer
// gets an old version number, Valkey's hash with expiring fields becomes that of Redis 7.4, and the encodings
// of Redis 8.10 and later, and shorter back lengths, become those of Redis 7.0.
#pragma once

#include <string>
#include <string_view>

#include "rdb/rdb_dialect.h"

namespace torc {

/// `value`: the type byte and the value, without a footer. A damaged value stays damaged, so that RESTORE
/// refuses it.
std::string portable_payload(std::string value, RdbDialect dialect);

/// Converts a whole payload, whose footer names the dialect.
std::string portable_payload(std::string_view payload);

/// True if the payload is a hash with expiring fields, which needs Redis 7.4 or later.
bool has_field_expiry(std::string_view payload);
/// Removes the expiry of a hash's fields. Returns any other payload unchanged.
std::string without_field_expiry(std::string payload);

}  // namespace torc
