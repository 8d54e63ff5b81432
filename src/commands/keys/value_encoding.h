// Names the encoding that Redis would use for a value, for OBJECT ENCODING and DEBUG OBJECT.
#pragma once

#include <string_view>

#include "commands/call.h"

namespace torc {

/// Returns a literal such as "embstr", "listpack" or "hashtable". `value` is that of the key.
std::string_view value_encoding(Call& call, std::string_view key, const Value& value);

}  // namespace torc
