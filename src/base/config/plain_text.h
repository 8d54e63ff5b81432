// Text files as people save them: with a byte-order mark, as UTF-16 (an editor on Windows), with line ends of
// any system.
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"

namespace torc {

/// Converts UTF-16 to UTF-8, and all line ends to '\n'. Binary data is ErrorKind::invalid.
Result<std::string> plain_text(std::string_view bytes);

}  // namespace torc
