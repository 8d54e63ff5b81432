// The words of one command. args[0] is the command's name as the client wrote it. The views point into the
// session's input (or a transaction's copy) and live as long as the command runs.
#pragma once

#include <span>
#include <string_view>

#include "base/text/ascii.h"

namespace torc {

using Args = std::span<const std::string_view>;

}  // namespace torc
