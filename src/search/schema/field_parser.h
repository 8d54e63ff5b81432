// Reads one field of the SCHEMA of FT.CREATE or FT.ALTER.
//
// Thread rule: any thread. Errors stick in `words`.
#pragma once

#include <string_view>

#include "search/schema/definition.h"
#include "search/schema/option_words.h"

namespace torc {

FieldSpec take_field_spec(OptionWords& words, bool is_on_json);
/// `path` was taken from `words`.
JsonPath schema_json_path(OptionWords& words, std::string_view path);

}  // namespace torc
