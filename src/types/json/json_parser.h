// Checks the JSON that a client sends (RFC 8259, in UTF-8), and rewrites it as canonical text (json_text.h).
//
// Most input is nearly canonical already, so the parser builds no tree: it copies the input in long runs, and
// rewrites only white space, escapes and numbers. If two members have one name, the first gives the place and
// the last the value.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "base/result.h"
#include "types/json/json_text.h"

namespace torc {

/// Appends to `out`, which is unspecified after an error. The error's message names the line and column.
Result<void> append_canonical_json(std::string& out, std::string_view input,
                                   size_t max_depth = kMaxJsonDepth);
/// Returns the canonical text of a command's argument, or throws JsonError.
std::string json_argument(std::string_view text);

}  // namespace torc
