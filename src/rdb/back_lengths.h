// Fits the listpacks in a DUMP payload to a server that reads only one width of back length
// (types/list/listpack.h). Among the values that Torc dumps this concerns only streams, since all other types
// have an encoding without listpacks.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "types/list/listpack.h"

namespace torc {

/// Returns nothing if the payload is the same in both widths, or is damaged. It doesn't verify the checksum.
std::optional<std::string> with_back_lengths(std::string_view payload, BackLengths width);

/// The width that a server reads, by its reply to INFO.
BackLengths back_lengths_read_by(std::string_view info);

}  // namespace torc
