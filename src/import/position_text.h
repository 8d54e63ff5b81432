// A position as a node keeps it from run to run: "1 HISTORY OFFSET DB CHECKSUM", on a line.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "import/replica_protocol.h"

namespace torc {

std::string position_text(const SourcePosition& position);
/// Nothing: not written so, or damaged.
std::optional<SourcePosition> parse_position(std::string_view text);

}  // namespace torc
