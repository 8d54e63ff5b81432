// Turns a value that any Redis or Valkey wrote into a DUMP payload that older servers take too: the footer
// gets an old version number, and Valkey's hash with expiring fields becomes that of Redis 7.4.
#pragma once

#include <string>
#include <string_view>

#include "rdb/rdb_dialect.h"

namespace torc {

/// `value`: the type byte and the value, without a footer. A damaged value stays damaged, so that RESTORE
/// refuses it.
std::string portable_payload(std::string value, RdbDialect dialect);

/// The same for a whole payload, whose footer tells the dialect.
std::string portable_payload(std::string_view payload);

/// `payload`: as DUMP gives it, as below.
bool has_field_expiry(std::string_view payload);
/// The same value, all of whose fields stay; any other payload as it is.
std::string without_field_expiry(std::string payload);

}  // namespace torc
