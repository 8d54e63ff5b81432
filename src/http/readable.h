// Turns arbitrary bytes into printable text.
#pragma once

#include <string>
#include <string_view>

namespace torc {

/// Returns valid UTF-8. Invalid bytes become \xNN. Control characters become \xNN or \u{NNNN}, and so do
/// bidirectional marks, which could make one name look like another.
std::string readable(std::string_view bytes);

}  // namespace torc
