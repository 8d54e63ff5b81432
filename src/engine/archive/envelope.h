// The envelope of the files and messages that hold chains: a magic word of 8 bytes, a version, the body, and
// a checksum.
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"

namespace torc {

std::string wrap_in_envelope(std::string_view magic, std::string_view body);
/// Returns the body. `path` is for the message. corrupt: damaged; refused: of a newer version.
Result<std::string_view> open_envelope(std::string_view magic, std::string_view bytes,
                                       const std::string& path);

}  // namespace torc
