// Validates a collection's record that comes from neither this process nor a checksummed log. The types'
// classes trust their bytes, so this checks every length, count and order that they rely on.
//
// Records in pages are refused. Pure; thread-safe.
#pragma once

#include <string_view>

#include "base/types.h"

namespace torc {

bool is_sound_record(ValueType type, std::string_view record);
/// True for exactly one element of a list, a set of strings, or a hash without expiring fields.
bool is_sound_entry(ValueType type, std::string_view entry);

}  // namespace torc
