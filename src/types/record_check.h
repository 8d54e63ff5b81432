// Whether the record of a collection may be read by its type's face, which trusts it: for records that come
// from somewhere else than this process or a checksummed log. Looks at every length, count and order that
// reading relies on.
//
// Records in pages are refused. Pure; thread-safe.
#pragma once

#include <string_view>

#include "base/types.h"

namespace torc {

bool is_sound_record(ValueType type, std::string_view record);
/// Are these bytes exactly one element of a list, a set of strings, or a hash whose fields don't expire?
bool is_sound_entry(ValueType type, std::string_view entry);

}  // namespace torc
