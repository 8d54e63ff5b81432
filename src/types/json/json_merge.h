// JSON Merge Patch (RFC 7396). It touches only the members that the patch names.
#pragma once

#include <string_view>

#include "types/json/json_document.h"

namespace torc {

/// Merges canonical text into the value at `location`. Returns false if there is no such value.
bool merge_json(JsonDocument& document, JsonLocation location, std::string_view patch);

}  // namespace torc
