// The payload of FUNCTION DUMP and FUNCTION RESTORE has the libraries' sources in the RDB format, and then
// DUMP's footer (dump_payload.h).
//
//   [245][source, as a string]...
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace torc {

std::string dump_functions(const std::vector<std::string_view>& sources, bool compress);

/// The sources of an intact payload. An error's message is a whole reply.
Result<std::vector<std::string>> read_functions(std::string_view payload);

}  // namespace torc
